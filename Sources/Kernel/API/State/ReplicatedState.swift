internal import Keyring
package import Logging
package import NIOCore
package import State

/// A per-node singleton that a capability provides, such as a cache. It is created at startup, and looked up by its
/// final class.
package protocol Component: AnyObject, Sendable {
    /// Called about once a second. It must not block.
    func everySecond()
}

/// A node's access to the cluster's replicated state. Calls read and change the state through ``account(_:at:on:)``.
///
/// There is one instance per process. Thread-safe.
package final class ReplicatedState: Sendable {
    package let store: StateStore
    package let log: any ReplicatedLog
    /// Reports when acknowledged changes are visible to readers.
    package let applier: Applier
    package let logger: Logger
    let components: [any Component]
    /// In the order of ``components``.
    private let componentTypes: [ObjectIdentifier]
    private let batchers = PerEventLoop<Batchers>()

    typealias Batchers = (reads: ReadBatcher, writes: WriteBatcher)

    /// - Parameters:
    ///   - log: The log to which writes are proposed. `applier` must be its applier.
    ///   - components: The components of all capabilities, at most one per class.
    ///   - logger: Reports internal failures, such as a record that cannot be decrypted.
    package init(
        store: StateStore, log: any ReplicatedLog, applier: Applier, components: [any Component], logger: Logger
    ) {
        self.store = store
        self.log = log
        self.applier = applier
        self.components = components
        self.logger = logger
        componentTypes = components.map { ObjectIdentifier(type(of: $0)) }
        precondition(Set(componentTypes).count == components.count, "a component is listed twice")
    }

    func hasComponent(_ kind: any Component.Type) -> Bool { componentTypes.contains(ObjectIdentifier(kind)) }

    /// Returns the component of that class. A service lists the components that it uses in ``Service/requiredComponents``, so
    /// that a missing one is detected at startup.
    package func component<Kind: Component>(_ kind: Kind.Type) -> Kind {
        guard let index = componentTypes.firstIndex(of: ObjectIdentifier(kind)) else {
            preconditionFailure("no capability makes \(kind)")
        }
        return unsafeDowncast(components[index], to: kind)
    }

    /// Returns the components that conform to a protocol. Too slow for the read or write path.
    package func components<Kind>(of kind: Kind.Type) -> [Kind] { components.compactMap { $0 as? Kind } }

    /// Returns an account's view of the state, for one API call or one step of a task.
    ///
    /// - Parameters:
    ///   - now: The node's wall-clock time.
    ///   - eventLoop: The caller's event loop, on which asynchronous results are delivered.
    package func account(_ account: AccountID, at now: Timestamp, on eventLoop: any EventLoop) -> AccountView {
        AccountView(
            replicatedState: self, account: account, now: now, eventLoop: eventLoop, isCurrent: log.isReadableNow)
    }

    /// The read barrier. Completes once a new read would see everything acknowledged before this call, or fails with a
    /// ``StateFailure``.
    ///
    /// - Parameter eventLoop: The caller's event loop.
    func readBarrier(on eventLoop: any EventLoop) -> EventLoopFuture<Void> { batchers(of: eventLoop).reads.pass() }

    /// Must be called on `eventLoop`.
    func batchers(of eventLoop: any EventLoop) -> Batchers {
        batchers.value(of: eventLoop) {
            (ReadBatcher(log: log, eventLoop: eventLoop), WriteBatcher(log: log, eventLoop: eventLoop))
        }
    }

    /// Runs a query. A failure is logged, and marks the state as possibly damaged.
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
