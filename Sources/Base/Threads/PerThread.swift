internal import CLinux
public import Synchronization

/// A value with one instance per thread, so that busy threads share no lock or cache line.
///
/// There are 64 slots. Additional threads share them, so each slot still has a lock. The type is `public` because the
/// compiler does not specialise `package` generics for another module.
public struct PerThread<Value: Sendable>: Sendable {
    @usableFromInline
    final class Slot: Sendable {
        @usableFromInline let value: Mutex<Value>
        /// Keeps the next slot out of this one's cache line.
        @usableFromInline let padding = InlineArray<64, UInt8>(repeating: 0)

        @inlinable init(_ value: Value) { self.value = Mutex(value) }
    }

    @usableFromInline let slots: [Slot]

    /// - Parameter value: The initial value for every thread.
    @inlinable public init(_ value: Value) { slots = (0..<64).map { _ in Slot(value) } }

    /// Calls `body` with this thread's value.
    @inlinable
    public func withLocal<Result>(_ body: (inout Value) -> sending Result) -> sending Result {
        slots[threadNumber() & 63].value.withLock { body(&$0) }
    }

    /// Calls `body` with each thread's value in turn. Must not be called from within ``withLocal(_:)``.
    @inlinable
    public func forEach(_ body: (inout Value) -> Void) {
        for slot in slots { slot.value.withLock { body(&$0) } }
    }
}

@usableFromInline func threadNumber() -> Int { Int(linux_thread_number()) }
