internal import CLinux
internal import Glibc

/// A POSIX condition variable with its mutex, which also guards what the threads wait for.
///
/// Sendable: POSIX allows every operation from any thread; the memory is fixed from `init` to `deinit`.
package final class ConditionVariable: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

    package init() {
        // With default attributes glibc's functions cannot fail.
        mutex.initialize(to: pthread_mutex_t())
        pthread_mutex_init(mutex, nil)
        condition.initialize(to: pthread_cond_t())
        pthread_cond_init(condition, nil)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    package func withLock<Result>(_ body: () -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body()
    }

    /// Waits while `condition` holds, which is looked at first and after each signal. Within ``withLock(_:)``.
    package func wait(while condition: () -> Bool) {
        while condition() { pthread_cond_wait(self.condition, mutex) }
    }

    /// The same, for so many milliseconds at most, on a clock that nobody can set.
    ///
    /// - Returns: Whether `condition` ceased to hold in that time.
    package func wait(milliseconds: Int, while condition: () -> Bool) -> Bool {
        var deadline = timespec()
        clock_gettime(CLOCK_MONOTONIC, &deadline)
        let nanoseconds = Int(deadline.tv_nsec) + milliseconds * 1_000_000
        deadline.tv_sec += nanoseconds / 1_000_000_000
        deadline.tv_nsec = nanoseconds % 1_000_000_000
        while condition() {
            if linux_wait_until(self.condition, mutex, &deadline) == ETIMEDOUT { return !condition() }
        }
        return true
    }

    /// Wakes one of those that wait, or all of them. Better behind ``withLock(_:)`` than within: who is woken needs the lock at once.
    package func signal() { pthread_cond_signal(condition) }
    package func broadcast() { pthread_cond_broadcast(condition) }
}
