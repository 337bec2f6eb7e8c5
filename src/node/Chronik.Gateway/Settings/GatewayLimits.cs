using Chronik.Model;

namespace Chronik.Gateway;

/// <summary>
/// All limits of the client-facing side, with their defaults and HOCON keys. A client that reaches a limit gets a Kafka error, waits, or
/// loses its connection.
/// </summary>
/// <remarks>Keys are below <c>chronik.gateway</c>. A limit marked "fixed" has no key. Sizes are in bytes.</remarks>
public sealed record GatewayLimits
{
    public const string Section = "chronik.gateway";

    /// <summary>
    /// Open connections. Further ones are closed as soon as they are accepted. Too small: clients reconnect forever. Too large: the process
    /// runs out of file descriptors, which hurts all clients. Key: <c>max-connections</c>.
    /// </summary>
    public int MaxConnections { get; init; } = 20_000;

    /// <summary>
    /// The largest request, Kafka's <c>socket.request.max.bytes</c>. A larger one closes the connection before its body is read. Too small:
    /// producers that write to many partitions in one request fail. Key: <c>max-request-bytes</c>.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 100 << 20;

    /// <summary>
    /// Memory for the requests of all connections, from the first byte of a body until its response is sent. When it is full, connections
    /// are not read, which the client sees as a full socket. Never less than two of the largest requests. Key: <c>max-request-memory</c>.
    /// </summary>
    public long MaxRequestMemory { get; init; } = 512L << 20;

    /// <summary>
    /// Bytes of unanswered requests on one connection. Above it, the connection is not read. A single request may be larger. Too small: one
    /// producer cannot use the disk's full speed. Key: <c>max-in-flight-bytes-per-connection</c>.
    /// </summary>
    public int MaxInFlightBytesPerConnection { get; init; } = 16 << 20;

    /// <summary>
    /// Unanswered requests on one connection. Above it, the connection is not read. Key: <c>max-in-flight-requests-per-connection</c>.
    /// </summary>
    public int MaxInFlightRequestsPerConnection { get; init; } = 256;

    /// <summary>
    /// While requests wait for request memory, a connection whose request has been arriving for longer than this is closed: it holds memory
    /// that others need. So is one whose client has read nothing for this long, while requests wait for answer memory. A shorter time would
    /// hit clients that read, because TCP may pause for over 10 s on a crowded link. Fixed.
    /// </summary>
    public TimeSpan RequestMemoryPatience { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Elements of all arrays in one request. A request with more is malformed. Small elements become much larger objects, so a request's
    /// size does not limit its memory. Too small: clients with many partitions fail. Fixed.
    /// </summary>
    public int MaxRequestElements { get; init; } = 100_000;

    /// <summary>
    /// Memory, over all connections, for decoded requests and for answers until they are sent. When it is full, requests wait, and fetches
    /// answer with less. Fixed.
    /// </summary>
    public long MaxAnswerMemory { get; init; } = 256L << 20;

    /// <summary>Memory for the connections, without their requests. It may allow fewer than <see cref="MaxConnections"/>.</summary>
    internal long ConnectionMemory { get; init; } = Heap / 4;

    /// <summary>Memory for the partitions of all fetch sessions, and as much again for those of share sessions.</summary>
    internal long SessionMemory { get; init; } = Heap / 16;

    /// <summary>
    /// A connection that has completed no request for this long is closed, Kafka's <c>connections.max.idle.ms</c>. This also ends clients
    /// that send half a request, or never read their answers. Key: <c>max-idle</c>.
    /// </summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Record bytes in one fetch response, Kafka's <c>fetch.max.bytes</c>. One whole batch may exceed it. Key: <c>max-fetch-bytes</c>.
    /// </summary>
    public int MaxFetchBytes { get; init; } = 55 << 20;

    /// <summary>
    /// The longest wait of a fetch on a node that does not lead the partitions, even if the client allows more. Too large: a client that
    /// was sent to a follower learns late that another node is better. Key: <c>chronik.follower-read.max-wait</c>.
    /// </summary>
    public TimeSpan FollowerFetchWait { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a follower fetch that has found records waits for its other partitions, until their leaders confirm how far they may be
    /// read. Usually that takes 1 ms; without a leader it never happens. The client's next fetch waits up to
    /// <see cref="FollowerFetchWait"/> for the partitions that were left out, so that busier ones do not starve them. Fixed.
    /// </summary>
    public TimeSpan FollowerFetchGrace { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long connecting to a leader may take when forwarding requests, and how much longer than the client's own wait its answer may
    /// take. Then the leader counts as lost. Fixed.
    /// </summary>
    public TimeSpan ForwardPatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Fetch sessions (KIP-227) that the node remembers. A client without one is served too, but sends larger requests. Key:
    /// <c>fetch-sessions</c>.
    /// </summary>
    public int FetchSessions { get; init; } = 1_000;

    /// <summary>
    /// Partitions in one fetch session. A request with more is served without a session, and refused for a member of a share group. Fixed.
    /// </summary>
    public int FetchSessionPartitions { get; init; } = 10_000;

    /// <summary>
    /// Members of share groups that read from this node. A further one gets SHARE_SESSION_LIMIT_REACHED, and tries again. Fixed.
    /// </summary>
    public int ShareSessions { get; init; } = 10_000;

    /// <summary>
    /// Memory for the batches that share groups take in parts. When it is full, each fetch reads its batch again, and a compressed batch is
    /// sent whole. Fixed.
    /// </summary>
    internal long ShareBatchMemory { get; init; } = Heap / 32;

    /// <summary>Partitions in one DescribeTopicPartitions response. Clients read the rest with the cursor. Fixed.</summary>
    public int DescribePartitions { get; init; } = 2_000;

    /// <summary>
    /// The longest time for an administrative request, even if the client's timeout is longer. Key: <c>admin-timeout</c>.
    /// </summary>
    public TimeSpan AdminTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Metrics in one report of a client, compressed. More get TELEMETRY_TOO_LARGE. Fixed.</summary>
    internal const int ClientMetricsBytes = 1 << 20;

    /// <summary>Reports that wait for the collector. Clients keep further ones, and try again later. Fixed.</summary>
    internal const int ClientMetricsWaiting = 64;

    /// <summary>Clients whose last report the node remembers. It does not notice when others report too often. Fixed.</summary>
    internal const int ClientMetricsClients = 16_384;

    /// <summary>The largest request before a login, Kafka's sasl.server.max.receive.size. Fixed.</summary>
    internal const int LoginRequestBytes = 512 << 10;

    /// <summary>Memory for all long requests before a login, such as large tokens. Further ones wait. Fixed.</summary>
    internal const int LoginMemory = 16 << 20;

    internal const string MaxConnectionsKey = Section + ".max-connections";

    internal const string MaxRequestBytesKey = Section + ".max-request-bytes";

    internal const string MaxRequestMemoryKey = Section + ".max-request-memory";

    internal const string MaxIdleKey = Section + ".max-idle";

    /// <summary>The time limit of an administrative request with the client's <paramref name="timeoutMs"/>.</summary>
    internal TimeSpan AdminTimeoutFor(int timeoutMs)
    {
        TimeSpan asked = TimeSpan.FromMilliseconds(Math.Max(0, timeoutMs));
        return asked < AdminTimeout ? asked : AdminTimeout;
    }

    /// <summary>The most memory for an answer that a request can make long, as by naming many groups. A batch may be larger.</summary>
    internal long LargestAnswerBytes => MaxAnswerMemory / 2;

    /// <summary>Records that one fetch may hold in memory, so that a slow client leaves room for others. One batch may be larger.</summary>
    internal int FetchMemoryBytes => (int)Math.Min(MaxFetchBytes, MaxAnswerMemory / 16);

    private static long Heap => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Room for at least two of the largest requests, as <see cref="MaxRequestMemory"/> promises.</summary>
    internal long EffectiveRequestMemory => Math.Max(MaxRequestMemory, 2 * BufferPool.BlockBytes(MaxRequestBytes));
}
