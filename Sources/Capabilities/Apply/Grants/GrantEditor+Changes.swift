internal import AccessGrants
internal import CommandLine
internal import Providers

extension GrantEditor {
    /// Makes the change if the grant is still as the plan saw it. Repeating a change does nothing.
    mutating func apply(_ change: Change<DeclaredGrant>) throws {
        guard let grant = change.item, ManagedBy.isValid(change.new?.managedBy ?? []) else {
            throw CommandFailure("a change needs a grant, and valid names of files")
        }
        guard try change.new == nil || change.changesOnlyOwners || normalized(grant) == grant,
            case .editable(let current) = try lookUp(grant), current == change.old || current == change.new
        else { throw CommandFailure("the grant or sign-in has changed since the plan was made") }
        guard current != change.new else { return }
        if change.new != nil, !change.changesOnlyOwners {
            var check = RevocationCheck(self)
            if let conflict = try check.conflict(of: grant) {
                throw CommandFailure("the cluster has changed since the plan was made: the grant \(conflict.reason)")
            }
        }
        if grant.kind.isForPeople { try changeAccessGrant(grant, change) } else { try changePolicyGrant(grant, change) }
    }
}
