using BenchmarkDotNet.Attributes;
using Chronik.Load;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Benchmarks;

/// <summary>The pure steps on the path of a produced batch, one by one.</summary>
public class StepBenchmarks
{
    private static readonly RecordBatchRules Rules = new(1 << 20);
    private readonly byte[] _batch = RecordBatches.Build(16, 1024, -1, -1, out _);
    private readonly BufferPool _pool = new();
    private PooledBuffer _frame = null!;

    [GlobalSetup]
    public void Start()
    {
        RequestWriter request = new RequestWriter(Api.Produce, 8).String(null).Int16(-1).Int32(30_000).Int32(1).String("bench").Int32(1);
        Span<byte> frame = request.Int32(0).Bytes(_batch).Frame().AsSpan(sizeof(int));
        _frame = _pool.Rent(frame.Length);
        frame.CopyTo(_frame.Span);
    }

    [Benchmark]
    public object Decode()
    {
        KafkaReader reader = new(_frame.Memory);
        Protocol.Messages.RequestHeader header = RequestDecoder.ReadHeader(ref reader);
        return RequestDecoder.Decode((ApiKey)header.RequestApiKey, header.RequestApiVersion, ref reader);
    }

    [Benchmark]
    public bool Validate() => RecordBatchValidator.Validate(_batch, Rules, out _, out _) == KafkaError.None;

    [Benchmark]
    public void Stamp() => RecordBatchStamp.Place(_batch, new KafkaOffset(12), new LeaderEpoch(3));
}
