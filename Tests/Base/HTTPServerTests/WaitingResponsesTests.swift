import NIOCore
import NIOEmbedded
import Synchronization
import Testing

@testable import HTTPServer
@testable import HTTPSupport

@Suite struct WaitingResponsesTests {
    @Test func `a response resumes only with its own future, and gets its result`() throws {
        let loop = EmbeddedEventLoop()
        let first = loop.makePromise(of: Void.self)
        let second = loop.makePromise(of: Void.self)
        let resumed = Mutex<[String]>([])
        let responder = FakeResponder { request, _ in
            .resumeAfter((request.path.hasPrefix("/first") ? first : second).futureResult) { failure in
                resumed.withLock { $0.append(request.path) }
                return .now(HTTPResponse(status: failure == nil ? 200 : 503))
            }
        }
        let connection = try TestConnection(responder, loop: loop)
        try connection.receive(["/first1", "/first2", "/second1", "/first3"].map { get($0) }.joined())
        first.succeed()
        try connection.receive(get("/first4") + get("/second2"))
        #expect(resumed.withLock { $0 } == ["/first1", "/first2", "/first3", "/first4"])
        second.fail(ChannelError.eof)
        #expect(connection.statuses == ["200", "200", "503", "200", "200", "503"])
    }

    @Test(arguments: [true, false, nil]) func `responses can wait a second time`(isWritten: Bool?) throws {
        let loop = EmbeddedEventLoop()
        let barrier = loop.makePromise(of: Void.self)
        let write = loop.makePromise(of: Bool.self)
        let responder = FakeResponder { _, _ in
            .resumeAfter(barrier.futureResult) { _ in
                .after(write.futureResult) { HTTPResponse(status: $0 ? 200 : 503) }
            }
        }
        let connection = try TestConnection(responder, loop: loop)
        try connection.receive(get("/") + get("/"))
        barrier.succeed()
        #expect(connection.statuses.isEmpty)
        if let isWritten { write.succeed(isWritten) } else { write.fail(ChannelError.eof) }
        #expect(connection.statuses == (isWritten == true ? ["200", "200"] : ["503", "503"]))
    }
}
