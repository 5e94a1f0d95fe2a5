internal import RotationClient

extension RotationPlanner {
    /// Keeps the present shape while it fits, so that a confirmed login never depends on how names are guessed.
    mutating func findShape() async throws -> LoginShape? {
        var siblings = NamedValues([])
        if detection.mayBeBarePassword {
            let names = try await secrets.namesInFolder(of: name).filter {
                LoginSources.mayBeSibling($0, ofPassword: name)
            }
            siblings = try await secrets.values(of: [name] + names + (present?.shape?.siblings ?? []))
        }
        let detected = Result { () throws(LoginRefusal) in try detection.shape(siblings: siblings) }
        if let shape = present?.shape, !input.describesLogin, (try? shape.check(value, siblings: siblings)) != nil {
            // A new sibling such as DB_PORT, or a new URL beside a plain JSON login, passes the check.
            let found = (try? detected.get()) ?? shape
            let isExtended =
                shape.form == .password
                ? !Set(found.siblings).isSubset(of: shape.siblings) : shape.variables.isEmpty && found != shape
            if !isExtended { return shape }
        }
        var shape = try detected.get()
        if shape?.form != .password { shape?.tls = present?.shape?.tls }
        return shape
    }
}
