internal import CommandLine
internal import Crypto
internal import Keyring
internal import Operator
internal import Processes

/// A source for times when nothing can be replicated. It keeps each delivery state in a file, which lets the node
/// announce a finding's end after a restart.
protocol LocalSource: NotificationSource {
    var directory: DataDirectory { get }
}

extension LocalSource {
    func loadState(of receiver: Receiver) async throws -> DeliveryState {
        let path = path(for: receiver)
        // A missing or damaged file must not keep the node from announcing an outage.
        let state = try? await runBlocking { try JSONText.value(DeliveryState.self, from: try PrivateFile.read(path)) }
        return state ?? DeliveryState()
    }

    func save(_ state: DeliveryState, of receiver: Receiver) async throws {
        let path = path(for: receiver)
        try await runBlocking {
            guard !state.openFindings.isEmpty || state.pendingMessage != nil else {
                return try PrivateFile.remove(path)
            }
            let json = JSONText.bytes(state)
            try PrivateFile.write(json.span.bytes, to: path)
        }
    }

    private func path(for receiver: Receiver) -> String { "\(directory.path)/outage-\(receiver.id)" }
}
