/// The input to policy evaluation: a caller, an action and a resource.
package struct AccessRequest: Sendable {
    package let caller: Caller
    package let action: Action
    package let resource: ResourceName

    package init(caller: Caller, action: Action, resource: ResourceName) {
        self.caller = caller
        self.action = action
        self.resource = resource
    }
}
