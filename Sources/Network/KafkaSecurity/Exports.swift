// Re-export KafkaSASL, whose mechanism and credential types appear in this module's API.
@_exported public import KafkaSASL
