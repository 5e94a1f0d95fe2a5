extension Operation {
    /// Whether a call's response may be dropped without harm. Unlike ``isReadOnly``, it includes the reads that must not
    /// be stale.
    static var isRead: Bool { isReadOnly || isAuditedAsRead }

    /// Whether responses may be so large that a connection takes no further request meanwhile.
    static var pausesPipeline: Bool { isRead && [.query, .scan, .status].contains(cost) }
}
