package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
package import State

extension Command {
    static func changeKeys(_ command: ChangeKeys) -> Command { Command(command) }
}

extension ChangeKeys: StateCommand {
    package static let tags = [24]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(basis: try reader.accessBasis(), changes: try reader.list(max: KeyCopy.listCountMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(basis)
        bytes.write(list: changes)
    }

    /// Committed before the response, because key lookups do not wait for a commit.
    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        changes.compactMap { change in
            switch change {
            case .material(_, let wrapped), .signingMaterial(_, let wrapped):
                WrappedKey(wrapped.span.bytes, in: .keyMaterial)
            case .key, .alias, .removeAlias, .grant, .removeGrant, .destroy: nil
            }
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
