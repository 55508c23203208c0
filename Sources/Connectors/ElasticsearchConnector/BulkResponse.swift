import KafkaText
import MartletConnect

/// The outcome of one bulk action.
enum BulkOutcome: Equatable {
    /// The action succeeded, or the index already has this or a newer version of the document.
    case done
    /// The action failed with a retriable error.
    case later(String)
    /// The user may not write to the index.
    case denied(String)
    /// The index rejected this particular document.
    case refused(String)
    /// The action failed with a fatal error that is not caused by this particular document.
    case failed(String)

    /// Whether the action is sent again.
    var isRetried: Bool {
        switch self {
        case .later, .denied: true
        case .done, .refused, .failed: false
        }
    }
}

/// Parses `_bulk` responses, which have status 200 even if every action failed.
enum BulkResponse {
    /// Returns the outcome of each action, in request order.
    ///
    /// - Throws: `DataError` if the response does not match the actions.
    static func outcomes(
        _ body: [UInt8], of items: ArraySlice<BulkItem>
    ) throws(DataError) -> [BulkOutcome] {
        let response = try JSONValue(parsing: body)
        if response["errors"]?.boolean == false { return items.map { _ in .done } }
        guard let answers = response["items"]?.array, answers.count == items.count else {
            throw DataError(
                "the bulk response does not have one item for each of the \(items.count) actions")
        }
        var outcomes = zip(items, answers).map { outcome($0, $1.object?.members.first?.value) }
        // A retried change must not overwrite a newer one, so later changes of that document are
        // retried too.
        var waiting = UTF8Set()
        for (index, item) in items.enumerated() where !item.isVersioned {
            guard let document = item.document else { continue }
            if outcomes[index].isRetried {
                waiting.insert(document)
            } else if waiting.contains(document) {
                outcomes[index] = .later(
                    "an earlier change to the same document must be retried first")
            }
        }
        return outcomes
    }

    /// Returns the reason if the server rejected a whole request because of one of its documents,
    /// without applying any action. The response does not identify that document.
    static func documentError(ofRequest response: HTTPCalls.Reply) -> String? {
        if response.status == 413 { return "413: the document is too large" }
        guard response.status == 400,
            let error = (try? JSONValue(parsing: response.body))?["error"],
            let type = error["type"]?.string, let reason = error["reason"]?.string
        else { return nil }
        let concernsDocument =
            switch type {
            case "action_request_validation_exception":
                reason.contains("] is too long") || reason.contains("illegal version value")
            // The document of an update is parsed together with the request.
            case "x_content_parse_exception": reason.contains("[doc]")
            default: false
            }
        guard concernsDocument else { return nil }
        // The reason contains the whole id, which may be megabytes long.
        let text = reason.count > 300 ? "\(reason.prefix(150))…\(reason.suffix(150))" : reason
        return "400 \(type): \(text)"
    }

    private static func outcome(_ item: BulkItem, _ response: JSONValue?) -> BulkOutcome {
        let status = response?["status"]?.integer ?? 0
        let error = response?["error"]
        let type = error?["type"]?.string ?? ""
        let cause = error?["caused_by"]?["reason"]?.string.map { ": \($0)" } ?? ""
        let reason = "\(status) \(type): \(error?["reason"]?.string ?? "")\(cause)"
        switch status {
        case 200..<300: return .done
        case 404 where item.action == .delete && error == nil: return .done
        // The document already exists with this version or a newer one.
        case 409 where item.isVersioned || item.action == .create: return .done
        case 409, 429, 500...: return .later(reason)
        // For example, the index is read-only while the disk is full.
        case 403 where type == "cluster_block_exception": return .later(reason)
        case 401, 403: return .denied(reason)
        case 400 where type == "index_closed_exception": return .later(reason)
        case 400 where isCausedByDocument(type, error?["reason"]?.string ?? ""):
            return .refused(reason)
        default: return .failed(reason)
        }
    }

    /// Error types that always concern the document's content.
    private static let documentErrors: Set<String> = [
        "mapper_parsing_exception", "document_parsing_exception",
        "strict_dynamic_mapping_exception", "action_request_validation_exception",
    ]

    /// How the reason of an `illegal_argument_exception` starts if it concerns the document. The
    /// same type reports a missing pipeline or an alias without a write index.
    private static let documentReasons = [
        "Limit of ", "mapper [", "Mapper for [", "can't merge ", "failed to parse",
        "Document contains at least one immense term", "DocValuesField ", "cannot parse ",
        "field name ", "object field ", "object mapping ", "data stream timestamp field ",
        "the document timestamp ", "startOffset must be ", "cannot change field ",
        "Inconsistency of field data structures",
    ]

    private static func isCausedByDocument(_ type: String, _ reason: String) -> Bool {
        guard type == "illegal_argument_exception" else { return documentErrors.contains(type) }
        return documentReasons.contains { reason.hasBytePrefix($0) }
    }
}

/// Splits bulk actions into `_bulk` requests within the count and size limits.
enum BulkRequests {
    /// - Parameters:
    ///   - count: the maximum number of actions per request.
    ///   - size: the maximum request size in bytes, which a single action may exceed; nil for no
    ///     limit.
    static func ranges(_ items: [BulkItem], count: Int, size: Int?) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        var start = 0
        var bytes = 0
        for (index, item) in items.enumerated() {
            let isFull = index - start == count || bytes + item.lines.count > size ?? .max
            if index > start, isFull {
                ranges.append(start..<index)
                start = index
                bytes = 0
            }
            bytes += item.lines.count
        }
        if start < items.count { ranges.append(start..<items.count) }
        return ranges
    }
}
