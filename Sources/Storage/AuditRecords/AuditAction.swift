/// An audited action that is not an API operation: an operator command or a system event.
///
/// A module declares its actions in one enum. The raw value is the name in the record, so it must never change.
package protocol AuditAction: RawRepresentable<String>, CaseIterable, Sendable {}
