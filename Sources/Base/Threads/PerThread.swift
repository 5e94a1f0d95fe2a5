internal import CLinux
public import Synchronization

/// A value of which each thread has its own, so that busy threads share no lock and no cache line.
///
/// There are 64 values. Further threads share them, so each is still behind a lock. Public for the reason that `Package.swift` gives.
public struct PerThread<Value: Sendable>: Sendable {
    @usableFromInline
    final class Slot: Sendable {
        @usableFromInline let value: Mutex<Value>
        /// Keeps the next slot out of this one's cache line.
        @usableFromInline let padding = InlineArray<64, UInt8>(repeating: 0)

        @inlinable init(_ value: Value) { self.value = Mutex(value) }
    }

    @usableFromInline let slots: [Slot]

    /// - Parameter value: What every thread begins with.
    @inlinable public init(_ value: Value) { slots = (0..<64).map { _ in Slot(value) } }

    /// Lends this thread's value.
    @inlinable
    public func withOwn<Result>(_ body: (inout Value) -> sending Result) -> sending Result {
        slots[threadNumber() & 63].value.withLock { body(&$0) }
    }

    /// Lends the value of each thread, one after the other. Not from within ``withOwn(_:)``.
    @inlinable
    public func forEach(_ body: (inout Value) -> Void) {
        for slot in slots { slot.value.withLock { body(&$0) } }
    }
}

@usableFromInline func threadNumber() -> Int { Int(linux_thread_number()) }
