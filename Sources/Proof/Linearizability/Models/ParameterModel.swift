/// Models a Parameter Store parameter: each successful write gets the next version, a refused write gets none, and a
/// deletion resets the version.
///
/// The value identifies the write that a read observed (its trace), so every written value must be non-zero and unique
/// in the run.
package struct ParameterModel: Model {
    package enum Input: Hashable, Sendable {
        case get
        /// Refused if the parameter exists.
        case create(UInt64)
        /// Creates or overwrites.
        case put(UInt64)
        /// Refused if the parameter does not exist.
        case delete
    }

    package enum Output: Hashable, Sendable {
        case read(State)
        case written(version: UInt64)
        case deleted
        case refused
    }

    package struct State: Hashable, Sendable, CustomStringConvertible {
        package static let absent = State(value: 0, version: 0)

        let value: UInt64
        let version: UInt64

        package init(value: UInt64, version: UInt64) {
            self.value = value
            self.version = version
        }

        package var description: String { self == .absent ? "absent" : "value \(value), version \(version)" }
    }

    package init() {}

    package var initial: State { .absent }

    package func step(_ state: State, _ input: Input, _ output: Output?) -> State? {
        let (next, expected): (State, Output) =
            switch input {
            case .get: (state, .read(state))
            case .create where state != .absent: (state, .refused)
            case .create(let value), .put(let value):
                (State(value: value, version: state.version + 1), .written(version: state.version + 1))
            case .delete: (.absent, state == .absent ? .refused : .deleted)
            }
        return output == nil || output == expected ? next : nil
    }

    package func isRead(_ input: Input) -> Bool { input == .get }

    package func trace(of input: Input) -> UInt64? {
        switch input {
        case .get, .delete: nil
        case .create(let value), .put(let value): value
        }
    }

    package func trace(in output: Output) -> UInt64? {
        if case .read(let state) = output, state != .absent { state.value } else { nil }
    }
}
