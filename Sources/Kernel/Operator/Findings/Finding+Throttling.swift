internal import API
internal import CommandLine

extension Finding {
    static func throttled(_ caller: ThrottledCallers.Caller) -> Finding {
        Finding(
            ClusterFindingCode.callerThrottled, subject: caller.name, owner: .account(caller.account),
            text:
                "The caller has been throttled for more than ten seconds, most recently for \(caller.action). It asks for more than its share, "
                + "or the node is overloaded.",
            advice:
                "Slow the caller down. If it reaches requests-per-second-max or watchers-max, you can raise that. To see its calls: "
                + "conclave audit search --principal \(caller.name.shellQuoted) --since 10m --data-dir DIRECTORY")
    }
}
