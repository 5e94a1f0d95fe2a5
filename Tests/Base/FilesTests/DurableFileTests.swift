import Foundation
import Testing

@testable import Files

@Suite("Crash-safe file writes")
struct DurableFileTests {
    /// The contents of the draft and of the target file at one system call.
    private struct FileState: Equatable {
        let call: String
        let draft: String?
        let file: String?
    }

    private let directory = FileManager.default.temporaryDirectory.appending(component: "files-\(UUID().uuidString)")
        .path
    private var path: String { directory + "/region" }

    private func content(_ path: String) -> String? {
        FileManager.default.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) }
    }

    @Test("the content is synced before the rename, and the directory before publish returns")
    func order() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // a leftover temporary directory is harmless
        try DurableFile.write("old".utf8.span.bytes, to: path)

        var states: [FileState] = []
        var draftPath = ""
        func observe(_ call: String) {
            states.append(FileState(call: call, draft: content(draftPath), file: content(path)))
        }
        let calls = DurableFile.SystemCalls(
            synchronize: { descriptor in
                let opened = "/proc/self/fd/\(descriptor)"
                let target = try? FileManager.default.destinationOfSymbolicLink(atPath: opened)
                observe(
                    "synchronize \([opened, target].contains(draftPath) ? "the draft" : URL(filePath: target ?? "?").lastPathComponent)"
                )
                return fsync(descriptor)
            },
            rename: {
                observe("rename")
                return rename($0, $1)
            })
        let file = try DurableFile(path: path, mode: 0o600, systemCalls: calls)
        draftPath = file.temporaryPath
        for part in ["us-east", "-1\n"] { try file.write(part.utf8.span.bytes) }
        #expect(states.isEmpty)
        try file.publish()
        #expect(
            states == [
                FileState(call: "synchronize the draft", draft: "us-east-1\n", file: "old"),
                FileState(call: "rename", draft: "us-east-1\n", file: "old"),
                FileState(
                    call: "synchronize \(URL(filePath: directory).lastPathComponent)", draft: "us-east-1\n",
                    file: "us-east-1\n"),
            ])
    }

    @Test("a failed sync keeps the old file and removes the draft")
    func failure() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // as above
        try DurableFile.write("old".utf8.span.bytes, to: path)
        var calls = DurableFile.SystemCalls()
        calls.synchronize = { _ in
            errno = EIO
            return -1
        }
        #expect(throws: FileFailure(operation: .synchronize, path: path, errno: EIO)) {
            try DurableFile(path: path, mode: 0o600, systemCalls: calls).publish()
        }
        #expect(content(path) == "old")
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["region"])
    }

    @Test("a new file is synced under a draft name, and removed if the directory sync fails")
    func newFileOnFailure() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // as above
        var names: [[String]] = []
        var calls = DurableFile.SystemCalls()
        calls.synchronize = { [directory] descriptor in
            names.append((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
            guard names.count == 2 else { return fsync(descriptor) }
            errno = EIO
            return -1
        }
        #expect(throws: FileFailure(operation: .synchronize, path: directory, errno: EIO)) {
            _ = try DurableFile(path: path, mode: 0o600, systemCalls: calls).publishIfNew()
        }
        #expect(
            names.count == 2 && names[0].count == 1 && names[0][0].hasPrefix("region.partial-")
                && names[1] == ["region"])
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == [])
    }

    @Test("concurrent writers do not corrupt a file, and the last to publish wins")
    func twoWriters() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // as above
        let first = try DurableFile(path: path)
        try first.write("first".utf8.span.bytes)
        try DurableFile.write("second".utf8.span.bytes, to: path)
        #expect(content(path) == "second")
        try first.write(" and more".utf8.span.bytes)
        try first.publish()
        #expect(content(path) == "first and more")
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["region"])
    }

    @Test("a write removes stale drafts of its file and keeps recent ones")
    func staleDrafts() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // as above
        let old = ".partial-00000000000009af"
        let new = ".partial-0000000000000002"
        for (name, age) in [(".partial", 2.0), (old, 2), (new, 0), (".partial-20261220", 2)] {
            #expect(FileManager.default.createFile(atPath: path + name, contents: Data()))
            try FileManager.default.setAttributes(
                [.modificationDate: Date(timeIntervalSinceNow: -age * 86_400)], ofItemAtPath: path + name)
        }
        try DurableFile.write("new".utf8.span.bytes, to: path)
        #expect(content(path) == "new")
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        try DurableFile.rename(path, to: directory + "/moved")
        try DurableFile.remove(directory + "/moved")
        try DurableFile.remove(directory + "/moved")
        #expect(
            try Set(FileManager.default.contentsOfDirectory(atPath: directory)) == [
                "region" + new, "region.partial-20261220",
            ])
    }

    @Test(
        "only drafts of the same file are recognized, and none if the path has no file name",
        arguments: [
            ("region.partial", "/data/region", true), ("region.partial-00000000000009af", "region", true),
            ("region.partial", "/data/other", false),
            ("region", "/data/region", false), ("bin", "/", false), ("bin", "//", false), ("bin", "", false),
            (".partial", "/", false),
        ])
    func drafts(name: String, path: String, isDraft: Bool) {
        #expect(DurableFile.isTemporaryFile(name, ofFileAt: path) == isDraft)
    }

    @Test("only one of two concurrent creators succeeds, and unpublished drafts leave no file")
    func newFiles() throws {
        try DurableFile.makeDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) } // as above
        do {
            let first = try DurableFile(path: path)
            let second = try DurableFile(path: path)
            try first.write("first".utf8.span.bytes)
            try second.write("second".utf8.span.bytes)
            #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == [])
            #expect(try second.publishIfNew())
            #expect(try !first.publishIfNew())
        }
        #expect(content(path) == "second")
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["region"])
    }
}
