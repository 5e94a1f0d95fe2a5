extension ConditionKey {
    /// Whether the key has the same value in all identical requests from one caller. Keys not listed here must be
    /// evaluated on every request.
    package var isCacheable: Bool {
        switch self {
        case .principalTag, .resourceTag: true
        case .requestTag, .other: false
        case .known(let key):
            switch key {
            case .principalARN, .principalAccount, .principalType, .userID, .userName, .requestedRegion,
                .secureTransport, .resourceAccount,
                .secretID, .secretPrimaryRegion, .secretResourceType, .versionID, .versionStage:
                true
            default: false
            }
        }
    }
}
