package import State

extension StateLimits {
    /// Maximum number of node addresses per region.
    package static let regionEndpointsMax = 64
    /// Maximum number of stored pairing tokens, including used and recently expired ones.
    static let regionTokensMax = 64
    /// Maximum number of regions in one request.
    package static let regionsPerRequestMax = 256
    /// Maximum number of replicas per secret. AWS has fewer regions than this.
    package static let replicasPerSecretMax = 64
    /// Maximum number of secrets in one delivery batch.
    package static let deliveriesPerBatchMax = 256
    /// Maximum size of the values and metadata in one batch, in bytes. A batch becomes one log entry, and fits three
    /// values of maximum size.
    package static let deliveryBytesMax = 200 << 10
    /// Maximum number and total size of the staged rows of shared accounts. IAM's quotas keep an account far below
    /// both.
    package static let stagedRowsMax = 100_000
    package static let stagedBytesMax = 256 << 20
}
