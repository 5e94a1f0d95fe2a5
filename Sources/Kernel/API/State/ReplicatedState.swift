internal import Keyring
package import Logging
package import NIOCore
package import State

/// An object that a capability has once on each node, such as a cache. It is made at the start, and found by its final class.
package protocol Component: AnyObject, Sendable {
    /// Called about once a second. It must not block.
    func everySecond()
}

/// The state of a cluster, as one of its nodes reaches it. Calls read and change it through ``account(_:at:on:)``.
///
/// One for the process; safe from any thread.
package final class ReplicatedState: Sendable {
    package let store: StateStore
    package let log: any ReplicatedLog
    /// Tells when a reader sees what has been acknowledged.
    package let applier: Applier
    package let logger: Logger
    let components: [any Component]
    /// In the order of ``components``.
    private let componentTypes: [ObjectIdentifier]
    private let batchers = PerLoop<Batchers>()

    typealias Batchers = (reads: ReadBatcher, writes: WriteBatcher)

    /// - Parameters:
    ///   - log: Where writes go. Its applier is `applier`.
    ///   - components: Of all capabilities, at most one of each class.
    ///   - logger: For failures of the server's own, such as a record that does not open.
    package init(store: StateStore, log: any ReplicatedLog, applier: Applier, components: [any Component], logger: Logger) {
        self.store = store
        self.log = log
        self.applier = applier
        self.components = components
        self.logger = logger
        componentTypes = components.map { ObjectIdentifier(type(of: $0)) }
        precondition(Set(componentTypes).count == components.count, "a component is listed twice")
    }

    func has(_ kind: any Component.Type) -> Bool { componentTypes.contains(ObjectIdentifier(kind)) }

    /// The component of that class. A service names those that it uses in ``Service/components``, so that a missing one is found at the start.
    package func component<Kind: Component>(_ kind: Kind.Type) -> Kind {
        guard let place = componentTypes.firstIndex(of: ObjectIdentifier(kind)) else { preconditionFailure("no capability makes \(kind)") }
        return unsafeDowncast(components[place], to: kind)
    }

    /// Those that conform to a protocol. Too slow for the path of a read or a write.
    package func components<Kind>(of kind: Kind.Type) -> [Kind] { components.compactMap { $0 as? Kind } }

    /// The state as an account sees it, for one call of the API or one step of a task.
    ///
    /// - Parameters:
    ///   - now: The node's wall clock.
    ///   - eventLoop: The caller's; later answers come there.
    package func account(_ account: AccountID, at now: Timestamp, on eventLoop: any EventLoop) -> AccountView {
        AccountView(cluster: self, account: account, now: now, eventLoop: eventLoop, isCurrent: log.isReadableNow)
    }

    /// Completes when a read that starts then sees everything that was acknowledged before this call; fails with a ``StateFailure``.
    ///
    /// - Parameter eventLoop: The caller's.
    func barrier(on eventLoop: any EventLoop) -> EventLoopFuture<Void> { batchers(of: eventLoop).reads.pass() }

    /// On that event loop.
    func batchers(of eventLoop: any EventLoop) -> Batchers {
        batchers.value(of: eventLoop) { (ReadBatcher(log: log, eventLoop: eventLoop), WriteBatcher(log: log, eventLoop: eventLoop)) }
    }

    /// Runs a query. What the state itself cannot answer is logged here.
    package func query<Result>(_ body: (StateStore) throws -> Result) throws(StateFailure) -> Result {
        do {
            return try body(store)
        } catch {
            logger.error("the state could not be read", metadata: ["error": "\(error)"])
            store.suspectDamage()
            throw .unreadable
        }
    }
}
