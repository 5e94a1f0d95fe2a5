import State

@testable import Notifications

extension LogGenerator {
    func generateNotifications() throws {
        let propose = proposer(of: NotificationCommand.self)
        var newReceiver = Receiver(
            name: commonName(), id: uniqueName(), kind: pick(Receiver.Kind.allCases), host: "hooks.example",
            caCertificates: maybe("CA"), addedAt: now, wrappedSecrets: [])
        newReceiver.wrap(url: "https://hooks.example/", with: keyring)
        try propose(90, .add(newReceiver))
        guard let receiver = pickIfAny(try store.rows(Receiver.all)) else { return }
        try propose(70, .saveDeliveryState(name: receiver.name, id: receiver.id, json: Array("{}".utf8)))
        try propose(60, .setManagedBy(name: receiver.name, [commonName()]))
        try propose(40, .remove(name: receiver.name))
    }
}
