internal import Audit
internal import Backups
internal import Notifications
package import Operator
internal import Providers
internal import SignIn
package import Standby
internal import State

// Connects the check of a standby region to the capabilities that Standby does not depend on.

extension AuditCapability: ReadinessSource {
    package func addFeatures(to features: inout RegionFeatures, on node: NodeContext) {
        features.forwardsAuditTrail = forwardsTrail
    }
}

extension BackupsCapability: ReadinessSource {
    package func addFeatures(to features: inout RegionFeatures, on node: NodeContext) throws {
        features.hasBackupSchedule = try node.store.backups.record().schedule != nil
    }
}

extension NotificationsCapability: ReadinessSource {
    package func addFeatures(to features: inout RegionFeatures, on node: NodeContext) throws {
        features.receivers = try ReceiverSettings.all(in: node.store).map {
            RegionFeatures.Receiver(name: $0.settings.name, kind: $0.settings.kind.rawValue)
        }
    }
}

extension ProvidersCapability: ReadinessSource {
    package func addFeatures(to features: inout RegionFeatures, on node: NodeContext) throws {
        features.providerIssuers = try clientIssuers()
    }
}

extension SignInCapability: ReadinessSource {
    package func addFeatures(to features: inout RegionFeatures, on node: NodeContext) throws {
        features.signInIssuer = try issuer()
        features.signInUrl = try publicURL()
    }
}
