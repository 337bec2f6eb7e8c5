using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// The bytes of the objects that a node still refers to. Garbage would hide a slow leak, so the node first collects all of it, through
/// the diagnostic socket of .NET: a trace with the keyword GCHeapCollect begins with a full collection.
/// </summary>
internal sealed record LiveHeap(long Small, long Large, long Pinned)
{
    private const int HeaderBytes = 20;
    private const byte TraceCommands = 2;
    private const byte StopTrace = 1;
    private const byte StartTrace = 3;
    private const ulong GCHeapCollect = 0x800000;

    /// <summary>The least of three measurements, because work that is under way has its own objects.</summary>
    public static async Task<LiveHeap> MeasureAsync(NodeProcess node)
    {
        LiveHeap[] all = [await MeasureOnceAsync(node), await MeasureOnceAsync(node), await MeasureOnceAsync(node)];
        return new LiveHeap(all.Min(heap => heap.Small), all.Min(heap => heap.Large), all.Min(heap => heap.Pinned));
    }

    private static async Task<LiveHeap> MeasureOnceAsync(NodeProcess node)
    {
        double before = FullCollections(await Eventually.GetAsync(node.MetricsAsync, text => text.Length > 0));
        await CollectAsync(node).WaitAsync(Eventually.Timeout);
        string metrics = await Eventually.GetAsync(node.MetricsAsync, text => FullCollections(text) > before);
        return new LiveHeap(Used("gen0") + Used("gen1") + Used("gen2"), Used("loh"), Used("poh"));

        long Used(string generation) => Bytes("size", generation) - Bytes("fragmentation_size", generation);

        long Bytes(string kind, string generation) =>
            (long)Metrics.Value(metrics, $"dotnet_gc_last_collection_heap_{kind}_bytes", "gc_heap_generation", generation)!.Value;
    }

    private static double FullCollections(string metrics) =>
        Metrics.Value(metrics, "dotnet_gc_collections_total", "gc_heap_generation", "gen2") ?? 0;

    private static async Task CollectAsync(NodeProcess node)
    {
        string socket = Directory.GetFiles(Path.GetTempPath(), $"dotnet-diagnostic-{node.ProcessId}-*-socket").Single();
        await using NetworkStream trace = await SendAsync(socket, StartTrace, TraceSettings());
        byte[] answer = new byte[HeaderBytes + sizeof(ulong)];
        await trace.ReadExactlyAsync(answer);
        await using NetworkStream stop = await SendAsync(socket, StopTrace, answer[HeaderBytes..]);
        await Task.WhenAll(trace.CopyToAsync(Stream.Null), stop.CopyToAsync(Stream.Null));
    }

    private static byte[] TraceSettings()
    {
        const string Provider = "Microsoft-Windows-DotNETRuntime\0";
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(1); // The buffer in MiB.
        writer.Write(1); // The format: NetTrace.
        writer.Write(false); // No list of all methods at the end.
        writer.Write(1); // One provider, with its keywords, level, name and filter.
        writer.Write(GCHeapCollect);
        writer.Write(4);
        writer.Write(Provider.Length);
        writer.Write(Encoding.Unicode.GetBytes(Provider));
        writer.Write(0);
        return bytes.ToArray();
    }

    private static async Task<NetworkStream> SendAsync(string path, byte command, byte[] body)
    {
        byte[] message = [.. "DOTNET_IPC_V1\0"u8, 0, 0, TraceCommands, command, 0, 0, .. body];
        BinaryPrimitives.WriteUInt16LittleEndian(message.AsSpan(14), (ushort)message.Length);
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(path));
        NetworkStream stream = new(socket, ownsSocket: true);
        await stream.WriteAsync(message);
        return stream;
    }
}
