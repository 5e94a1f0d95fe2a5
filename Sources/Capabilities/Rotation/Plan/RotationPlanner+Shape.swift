internal import RotationClient

extension RotationPlanner {
    /// Returns nil if the value is no database login.
    mutating func findShape() async throws -> LoginShape? {
        guard !situation.keepsFunction else { return earlier }
        if confirmedLogin != nil || earlier != nil {
            // A TLS mode belongs to the server that it was confirmed for.
            earlier?.tls = nil
            (input.host, input.user) = (nil, nil)
            let written = given.host == nil && given.user == nil ? nil : try await readLogin()
            if !given.namesServer(of: written) { input.host = given.host }
            if !given.namesUser(of: written) { input.user = given.user }
            let server = confirmedLogin?.server ?? earlier?.server
            if present?.shape?.tls != nil, let server, try await readLogin()?.isAt(server) == true {
                earlier = present?.shape
            }
        }
        guard var shape = try await keepOrDetectShape() else { return nil }
        shape.tls = input.tls ?? shape.tls
        shape.administrator = earlier?.administrator
        return shape
    }

    private mutating func readLogin() async throws -> DatabaseLogin? {
        do { return try await keepOrDetectShape()?.read(value) } catch is LoginRefusal { return nil }
    }

    private func hasNewURL(_ shape: LoginShape) -> Bool {
        guard let members = NamedValues(membersOf: value), let login = try? shape.read(value) else { return false }
        return !shape.newURLs(in: members, of: login).isEmpty
    }

    /// Keeps the earlier shape while it fits, so that a confirmed login never depends on how names are guessed.
    private mutating func keepOrDetectShape() async throws -> LoginShape? {
        var siblings = NamedValues([])
        if detection.mayBeBarePassword {
            let names = try await secrets.namesInFolder(of: name).filter {
                LoginSources.mayBeSibling($0, ofPassword: name)
            }
            siblings = try await secrets.values(of: [name] + names + (present?.shape?.siblings ?? []))
        }
        let detected = Result { () throws(LoginRefusal) in try detection.shape(siblings: siblings) }
        if let shape = earlier, !input.describesLogin, (try? shape.check(value, siblings: siblings)) != nil {
            // A new sibling such as DB_PORT, or a new member that is a URL, passes the check. Neither delays the answer
            // to a leak.
            let found = (try? detected.get()) ?? shape
            let isExtended =
                shape.form == .password
                ? !Set(found.siblings).isSubset(of: shape.siblings) : shape.variables.isEmpty && found != shape
            if input.isForced || !isExtended && !hasNewURL(shape) { return shape }
        }
        var shape = try detected.get()
        if shape?.form != .password { shape?.tls = earlier?.tls }
        return shape
    }
}
