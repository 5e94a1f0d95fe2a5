/// The entity types by which AWS's reports can be filtered.
package enum EntityKind: String, CaseIterable, Sendable {
    case user = "User"
    case role = "Role"
    case group = "Group"
    case localPolicy = "LocalManagedPolicy"
    case awsPolicy = "AWSManagedPolicy"
}

/// A user, group or role that uses a managed policy.
package struct PolicyEntity: Hashable, Sendable {
    package let kind: EntityKind
    package let identity: Identity
}

/// Everything about one user, group, role or managed policy.
package struct EntityDetail: Hashable, Sendable {
    package enum Entity: Hashable, Sendable {
        case user(User, groups: [String])
        case group(Identity)
        case role(Role, profiles: [InstanceProfile])
        case policy(ManagedPolicy, versions: [PolicyVersion])
    }

    package struct InlinePolicyDetail: Hashable, Sendable {
        package let name: String
        package let document: String
    }

    package let entity: Entity
    package let inlinePolicies: [InlinePolicyDetail]
    package let attachedPolicies: [AttachedPolicy]
}

/// Reports that span entity types. Results are ordered as groups, policies, roles, users, each sorted by name.
extension AccountIdentities {
    /// Lists the users, groups and roles that use a managed policy.
    ///
    /// - Parameter kind: If set, lists only entities of this type.
    /// - Parameter usage: If set, lists only entities that use the policy in this way.
    package func entities(
        ofPolicy arn: String, _ request: PageRequest, kind: EntityKind? = nil, pathPrefix: String = "/",
        usage: PolicyUsage? = nil
    ) throws(IdentityFailure) -> Page<PolicyEntity> {
        guard let policy = try policyRecord(ofPolicy: arn) else { throw PolicyRecord.notFound(arn) }
        let references = [RecordReference.attachment(policy.id), .boundary(policy.id)].filter { reference in
            switch reference {
            case .boundary: usage != .permissions
            default: usage != .boundary
            }
        }
        func matchingEntities<Record: PolicyHolding>(_ type: Record.Type, _ kind: EntityKind) -> [PolicyEntity] {
            self[keyPath: Record.table].all.filter { record in
                record.path.hasPrefix(pathPrefix) && record.references.contains(where: references.contains)
            }.map { PolicyEntity(kind: kind, identity: identity($0)) }
        }
        let allEntities =
            matchingEntities(GroupRecord.self, .group) + matchingEntities(RoleRecord.self, .role)
            + matchingEntities(UserRecord.self, .user)
        return Page(request, of: allEntities.filter { kind == nil || $0.kind == kind }) {
            SortKey(ignoringCase: "\($0.kind.rawValue) \($0.identity.name)")
        }
    }

    /// - Parameter kinds: The entity types to include; empty means all. AWS managed policies are listed only if they
    ///   are in use.
    package func details(_ request: PageRequest, kinds: Set<EntityKind> = []) -> Page<EntityDetail> {
        func isIncluded(_ kind: EntityKind) -> Bool { kinds.isEmpty || kinds.contains(kind) }
        var records: [any NamedRecord] = []
        /// Adds up to one page of records, plus one to detect a next page.
        func appendPage<Record: NamedRecord>(_ table: Table<Record>) {
            let typePrefix = "\(Record.resourceType) "
            if let start = request.startAfter?.text, start > typePrefix, !start.hasPrefix(typePrefix) { return }
            let start = request.startAfter.flatMap {
                $0.text.hasPrefix(typePrefix) ? SortKey(String($0.text.dropFirst(typePrefix.count))) : nil
            }
            records += Array(table.records(after: start).prefix(request.count + 1)) as [any NamedRecord]
        }
        if isIncluded(.group) { appendPage(groups) }
        // Local and AWS managed policies cannot share a table, since their names may collide.
        var policies = isIncluded(.localPolicy) ? Array(self.policies.all) : []
        if isIncluded(.awsPolicy) {
            policies += AWSPolicies.table.all.filter {
                isReferenced(.attachment($0.id)) || isReferenced(.boundary($0.id))
            }
        }
        records += policies.sorted { $0.listSortKey < $1.listSortKey } as [any NamedRecord]
        if isIncluded(.role) { appendPage(roles) }
        if isIncluded(.user) { appendPage(users) }
        return Page(request, of: records) { record in
            SortKey(
                "\(type(of: record).resourceType) \((record as? PolicyRecord)?.listSortKey.text ?? record.sortKey.text)"
            )
        }.map { detail($0) }
    }

    private func detail(_ record: any NamedRecord) -> EntityDetail {
        let entity: EntityDetail.Entity
        switch record {
        case let record as UserRecord:
            entity = .user(user(record), groups: record.groups.compactMap { groups[id: $0]?.name }.sorted())
        case let record as RoleRecord:
            let role = self.role(record)
            let profiles = instanceProfiles.all.filter { $0.role == record.id }
            entity = .role(
                role, profiles: profiles.map { InstanceProfile(identity: identity($0), role: role, tags: $0.tags) })
        case let record as PolicyRecord:
            entity = .policy(policy(record), versions: record.versions.reversed().map { version($0, of: record) })
        default: entity = .group(identity(record))
        }
        let holder = record as? any PolicyHolding
        return EntityDetail(
            entity: entity,
            inlinePolicies: holder?.inlinePolicies.map { .init(name: $0.name, document: $0.document.text) } ?? [],
            attachedPolicies: holder.map { attachedRecords(of: $0) }?.map { attachedPolicy($0) } ?? [])
    }
}
