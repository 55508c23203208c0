import LogStorage

/// A store in memory, for tests and the simulator. Requests take effect immediately.
package final class MemoryStore {
    /// The content of each object, by key.
    package var objects: [String: [UInt8]] = [:]

    package init() {}

    /// Performs a request.
    package func perform(_ request: StoreRequest) -> StoreOutcome {
        do throws(StoreError) { return .success(try response(to: request)) } catch {
            return .failure(error)
        }
    }

    /// Performs a scheduler's requests and jobs until it has none left. Timers do not run.
    package func drain(_ scheduler: StoreScheduler) {
        while case let effects = scheduler.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .request(let ticket, _, let request):
                    scheduler.completed(ticket, perform(request))
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                }
            }
        }
    }

    /// Returns the content that a write of `parts` stores.
    package static func content(of parts: [ObjectPart]) throws(StoreError) -> [UInt8] {
        var content: [UInt8] = []
        for part in parts {
            switch part {
            case .bytes(let bytes): content += bytes
            case .file(let slice):
                do throws(FileError) { content += try slice.bytes() } catch { throw .local(error) }
            }
        }
        guard content.count == parts.reduce(0, { $0 + $1.count }) else { throw .truncatedUpload }
        return content
    }

    private func response(to request: StoreRequest) throws(StoreError) -> StoreResponse {
        switch request {
        case .put(let key, let parts): objects[key] = try Self.content(of: parts)
        case .get(let key, let range): return .bytes(try read(key, range))
        case .download(let key, let range, let file, let position):
            let bytes = try read(key, range)
            // Bytes have no padding.
            do throws(FileError) { try unsafe file.write(bytes.span.bytes, at: position) } catch {
                throw .local(error)
            }
        case .list(let prefix):
            let found = objects.filter { $0.key.hasPrefix(prefix) }.sorted { $0.key < $1.key }
            return .objects(found.map { ListedObject(key: $0.key, size: $0.value.count) })
        case .listFolders(let prefix):
            let folders = objects.keys.filter { $0.hasPrefix(prefix) }.compactMap { key in
                key.dropFirst(prefix.count).firstIndex(of: "/").map { String(key[...$0]) }
            }
            return .folders(Set(folders).sorted())
        case .delete(let keys): for key in keys { objects[key] = nil }
        }
        return .done
    }

    private func read(_ key: String, _ range: Range<Int>?) throws(StoreError) -> [UInt8] {
        guard let content = objects[key] else { throw .missing(key) }
        guard let range else { return content }
        guard range.lowerBound >= 0, range.upperBound <= content.count else {
            throw .tooShort(key, for: range)
        }
        return Array(content[range])
    }
}
