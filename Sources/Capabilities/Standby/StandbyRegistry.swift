package import RegionLinks
internal import Replicas
package import State

/// What standby regions add to the replicated state and to delivery sessions.
package enum StandbyRegistry {
    package static let commands: [any StateCommand.Type] = [
        ParameterReplicaCommand.self,
        ResumeCommand.self,
        StandbyRotationCommand.self,
        StandbyKeysCommand.self,
        SwitchOverCommand.self,
        ReadinessCommand.self,
        ComparisonCommand.self,
    ]

    package static let rows: [any StateRow.Type] = [
        FunctionUpload.self,
        RemoteKey.self, CompleteKeyCopies.self, KeyCopyPart.self, AliasLoss.self,
    ]

    /// In the order in which they send.
    package static let channelTypes: [any DeliveryChannel.Type] = [
        StandbyRulesChannel.self,
        ParameterChannel.self,
        ResumeChannel.self,
        TakeoverCheckChannel.self,
        FunctionChannel.self,
        StandbyKeysChannel.self,
        SwitchOverChannel.self,
        ReadinessChannel.self,
        ComparisonChannel.self,
    ]
}
