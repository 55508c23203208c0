apiVersion: v2
name: martlet
description: A cluster of Martlet, an event streaming platform that speaks the Apache Kafka protocol
type: application
# `make package` sets both versions to that of the image that it builds.
version: 0.0.0
appVersion: unreleased
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming]
