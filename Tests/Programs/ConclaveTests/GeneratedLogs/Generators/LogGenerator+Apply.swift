import State

@testable import Apply

extension LogGenerator {
    func generateAppliedSections() throws {
        let propose = proposer(of: SetAppliedSection.self)
        let name = "providers/" + commonName()
        try propose(60, SetAppliedSection(name: name, json: "[\"\(uniqueName())\"]"))
        try propose(30, SetAppliedSection(name: name, json: nil))
    }
}
