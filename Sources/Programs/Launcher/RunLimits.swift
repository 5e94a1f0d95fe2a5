/// The limits of `conclave run`.
package enum RunLimits {
    /// Masking shorter text, like `1` or `on`, would ruin a log, and the gaps would reveal the text anyway.
    package static let maskedByteCountMin = 4
    /// Bounds the masked values from before a restart, which the program may still print from a cache or a log.
    package static let replacedByteCountMax = 1 << 20
    /// How long a worker may finish its jobs, unless `--shutdown-grace-seconds` is given.
    package static let workerGraceSeconds: Int64 = 3_600
    package static let jitterSecondsMax: Int64 = 86_400
}
