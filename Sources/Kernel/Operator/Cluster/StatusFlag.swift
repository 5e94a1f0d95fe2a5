/// A Boolean member that the executable adds to the JSON of `conclave cluster status` because scripts read it there.
/// Report new conditions as a ``Finding`` instead.
package struct StatusFlag: Sendable {
    /// The JSON member's name, in camel case.
    let name: String
    /// The message shown to the operator while the flag is set.
    let notice: String
    let isSet: @Sendable (NodeContext) throws -> Bool

    package init(_ name: String, notice: String, isSet: @escaping @Sendable (NodeContext) throws -> Bool) {
        self.name = name
        self.notice = notice
        self.isSet = isSet
    }
}
