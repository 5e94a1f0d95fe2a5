extension DeletionMode {
    /// The recovery window, in days, if the caller specifies none.
    package static let windowDaysDefault: UInt8 = 30
}
