import Foundation
import MartletConnect
import MartletHTTPClient
import MartletObjectStore
import NIOCore

/// A task's client for its bucket, and the connections of that client.
struct Bucket {
    let client: S3Client
    private let pool: HTTPPool

    /// Connects to the bucket.
    ///
    /// - Throws: `RetriableError` if the store is unreachable; `RunFailure` if the bucket or the
    ///   credentials are missing. `AccessHistory` decides for invalid credentials.
    init(_ settings: any BucketSettings, _ task: TaskContext) async throws {
        let environment = ProcessInfo.processInfo.environment
        let options = try settings.options(environment: environment)
        pool = HTTPPool(
            connectTimeout: .seconds(10), readTimeout: .seconds(60), idleTimeout: .seconds(60),
            tls: nil, proxy: try settings.httpProxy)
        client = S3Client(options, transport: pool, environment: environment) {
            task.log.warning("task \(task.id): \($0)")
        }
        do throws(ObjectStoreError) { try await client.check() } catch {
            pool.close()
            throw task.access.resolve(error.taskError)
        }
    }

    /// Closes all connections.
    func close() async { pool.close() }
}

extension ObjectStoreError {
    /// The error as a `RetriableError`, an `AccessDenied` or a `RunFailure`, with the config keys
    /// to check.
    var taskError: any Error {
        if Task.isCancelled { return CancellationError() }
        switch kind {
        case .transient, .expiredCredentials: return RetriableError(description)
        case .noCredentials:
            return RunFailure(
                "\(self); set aws.access.key.id and aws.secret.access.key, or give the worker a "
                    + "source of credentials (s3.credentials.provider.class)")
        case .invalidCredentials:
            return AccessDenied(
                "\(self); check aws.access.key.id, aws.secret.access.key and "
                    + "s3.credentials.provider.class")
        case .missingBucket: return RunFailure("\(self); check s3.bucket.name and store.url")
        case .wrongRegion: return RunFailure("\(self); check s3.region")
        case .rejected: return isForbidden ? AccessDenied(description) : RunFailure(description)
        }
    }
}
