/// A bounded queue between threads: producers never wait, the one consumer takes everything that is there.
///
/// Sendable: every access to the mutable members happens within `changed`'s lock.
package final class WorkQueue<Element: Sendable>: @unchecked Sendable {
    private let changed = ConditionVariable()
    private var elements: [Element] = []
    private var byteCount = 0
    private var isClosed = false
    private var isNudged = false
    private let countMax: Int
    private let byteCountMax: Int

    /// - Parameters:
    ///   - countMax: Most elements waiting.
    ///   - byteCountMax: Most bytes waiting, as told by `add`. One element is always taken, whatever its size.
    package init(countMax: Int, byteCountMax: Int) {
        self.countMax = countMax
        self.byteCountMax = byteCountMax
    }

    package enum Refusal: Error { case full, closed }

    /// Adds an element for the consumer.
    package func add(_ element: Element, byteCount: Int = 0) throws(Refusal) {
        let refusal: Refusal? = changed.withLock {
            guard !isClosed else { return .closed }
            guard elements.isEmpty || (elements.count < countMax && self.byteCount + byteCount <= byteCountMax) else { return .full }
            elements.append(element)
            self.byteCount += byteCount
            return nil
        }
        if let refusal { throw refusal }
        changed.signal()
    }

    /// Adds several that count no bytes, all or none. The consumer is woken once, and finds them together.
    package func add(contentsOf more: [Element]) throws(Refusal) {
        let refusal: Refusal? = changed.withLock {
            guard !isClosed else { return .closed }
            guard more.count <= countMax - elements.count else { return .full }
            elements += more
            return nil
        }
        if let refusal { throw refusal }
        changed.signal()
    }

    /// Wakes the consumer although nothing was added.
    package func nudge() {
        changed.withLock { isNudged = true }
        changed.signal()
    }

    /// Nothing can be added from now on; the consumer still gets what is there.
    package func close() {
        changed.withLock {
            isClosed = true
            changed.signal()
        }
    }

    /// Waits for elements, a nudge, the end of `milliseconds` or the close, and takes all elements.
    ///
    /// - Parameter milliseconds: `nil` to wait without end.
    /// - Returns: The elements, perhaps none; and whether the queue is closed.
    package func takeAll(waiting milliseconds: Int? = nil) -> (elements: [Element], isClosed: Bool) {
        changed.withLock {
            let isIdle = { self.elements.isEmpty && !self.isClosed && !self.isNudged }
            if let milliseconds { _ = changed.wait(milliseconds: milliseconds, while: isIdle) } else { changed.wait(while: isIdle) }
            isNudged = false
            defer {
                elements = []
                byteCount = 0
            }
            return (elements, isClosed)
        }
    }
}
