internal import RotationClient

extension RotationPlan.Login {
    /// Returns what the caller should know before the first rotation of the secret `name`.
    func notes(for name: String, isTruncated: Bool) -> [String] {
        var notes: [String] = []
        if !shape.siblings.isEmpty {
            notes.append(
                "The set-up stores the server and the user from \(shape.siblings.joined(separator: ", ")). If those change, "
                    + "the password stops rotating until you set it up again. It does not notice a new secret for the port or the host."
            )
        }
        let isUserGiven = shape.user != nil && shape.sources.names[.username] == nil && login.engine != .valkey
        if shape.server != nil && shape.writtenServer == nil || isUserGiven && shape.sources.names[.address] == nil {
            notes.append(
                "No secret has the \(shape.server != nil && shape.writtenServer == nil ? "host" : "user"), so nothing "
                    + "notices if the application uses another.")
        } else if let server = shape.server, shape.writtenServer != server.description {
            notes.append("The check connects to \(server), so the application's own way to the server stays untested.")
        }
        if alternates, shape.form != .url, shape.writtenSources.names[.username] != nil {
            notes.append(
                "The user changes with each rotation, so the application must read it together with the password.")
        }
        if alternates, !login.isRedshift { notes.append(secondUserNote) }
        if shape.form == .members { notes.append("Only one login of this secret can rotate.") }
        if let administrator, !name.folder.isEmpty, administrator.hasPrefix(name.folder) {
            notes.append(
                "\(administrator) is below \(name.folder), so an application with a grant on that folder can read it.")
        }
        if isTruncated {
            notes.append(
                "Only the folder's first \(ReadableSecrets.namesMax) secrets were searched for the host, the port and the user."
            )
        }
        return notes
    }

    /// What no grant short of an administrator's can make alike for the two users.
    private var secondUserNote: String {
        guard login.engine == .postgres else {
            return
                "Views, routines and triggers belong to the user who defined them, so the other user may be unable to "
                + "dump or alter them. The check names those that exist."
        }
        return "While the _clone user is current, a session must run SET ROLE NONE before it can cancel the "
            + "application's other queries, or see them in pg_stat_activity."
    }
}
