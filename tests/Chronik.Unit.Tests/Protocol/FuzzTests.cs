using System.Diagnostics;
using System.Globalization;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Xunit.Abstractions;

namespace Chronik.Protocol.Tests;

/// <summary>
/// Damaged and random input may only cause a ProtocolException or an error code. Runs for 2 s, or for CHRONIK_FUZZ_SECONDS. A failure's
/// message contains its seed; set CHRONIK_FUZZ_SEED to repeat it.
/// </summary>
[Trait("Tier", "3")]
public class FuzzTests(ITestOutputHelper output)
{
    private static readonly List<ApiInfo> Apis = [.. ApiCatalog.All];
    private static readonly string[] Batches = ["none", "gzip", "snappy", "lz4", "zstd", "few", "commit"];

    [Fact]
    public void Requests() => Run(seed =>
    {
        Random random = new(seed);
        ApiInfo api = Apis[random.Next(Apis.Count)];
        MessageType type = MessageType.Named(api.Name + "Request");
        short version = (short)random.Next(api.MinVersion, api.MaxVersion + 1);
        byte[] frame = RandomMessage.Make(type, version, random.Next()).Bytes;
        HostileFrameTests.Decode(api, version, random.Next(10) == 0 ? Noise(random, random.Next(200)) : Damage(random, frame));
    });

    [Fact]
    public void Every_message_reads_back_what_it_wrote() => Run(seed =>
    {
        Random random = new(seed);
        MessageType type = MessageType.All[random.Next(MessageType.All.Count)];
        short version = (short)random.Next(type.MinVersion, type.MaxVersion + 1);
        byte[] bytes = RandomMessage.Make(type, version, random.Next(), longestArray: 5).Bytes;
        Assert.Equal(bytes, type.Write(type.Read(bytes, version), version));
    });

    [Fact]
    public void Headers() => Run(seed =>
    {
        Random random = new(seed);
        byte[] frame = Noise(random, random.Next(40));
        if (random.Next(2) == 0 && frame.Length > 2) (frame[0], frame[1]) = (0, (byte)random.Next(100));
        try
        {
            KafkaReader reader = new(frame);
            RequestDecoder.ReadHeader(ref reader);
        }
        catch (ProtocolException)
        {
            // The usual result.
        }
    });

    [Fact]
    public void Record_batches() => Run(seed =>
    {
        Random random = new(seed);
        byte[] batch = Damage(random, GoldenBatches.Get(Batches[random.Next(Batches.Length)]));
        if (batch.Length >= RecordBatchView.HeaderSize)
        {
            // Without these changes, nearly every batch would fail at the checksum.
            if (random.Next(8) != 0) System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(8), batch.Length - 12);
            if (random.Next(8) != 0) RecordBatchStamp.Place(batch, KafkaOffset.Zero, LeaderEpoch.Unknown);
            if (new RecordBatchView(batch).Size == batch.Length) RecordBatchStamp.RenewCrc(batch);
        }

        RecordBatchRules rules = new(1 << 20, AllowControl: random.Next(2) == 0, MaxDecompressedBytes: 1 << 20);
        long before = GC.GetAllocatedBytesForCurrentThread();
        KafkaError error = RecordBatchValidator.Validate(batch, rules, out RecordBatchInfo info, out string? message);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.True(allocated < (1 << 20) + LargeLz4BlockOf(batch), $"{allocated} bytes allocated for a batch of {batch.Length}");
        Assert.Equal(error == KafkaError.None, message is null);
        if (error != KafkaError.None) return;

        // A valid batch must be readable.
        int count = 0;
        foreach (RecordView record in new RecordBatchView(batch).Records())
        {
            foreach (RecordHeaderView header in record.Headers) _ = header.Key.Length;
            Assert.Equal(count++, record.Offset.Value);
        }

        Assert.Equal(new RecordBatchView(batch).RecordCount, count);
        Assert.Equal(-1, info.BadRecord);
    });

    [Fact]
    public void Compressed_blocks() => Run(seed =>
    {
        Random random = new(seed);
        CompressionType type = (CompressionType)random.Next(1, 5);
        byte[] block = random.Next(4) == 0
            ? Noise(random, random.Next(300)) : Damage(random, CodecTests.Compress(type, Noise(random, 500)));
        try
        {
            System.Buffers.ArrayPool<byte>.Shared.Return(Codecs.Decompress(type, block, 1 << 16, out _));
        }
        catch (InvalidDataException)
        {
            // The usual result.
        }
    });

    private static byte[] Noise(Random random, int length)
    {
        byte[] bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    internal static byte[] Damage(Random random, byte[] bytes)
    {
        for (int times = random.Next(5); times > 0 && bytes.Length > 0; times--)
        {
            int at = random.Next(bytes.Length);
            switch (random.Next(6))
            {
                case 0:
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    break;
                case 1:
                    bytes[at] = (byte)(random.Next(3) switch { 0 => 0, 1 => 0xFF, _ => 0x7F });
                    break;
                case 2:
                    bytes.AsSpan(at, Math.Min(4, bytes.Length - at)).Fill(0xFF);
                    break;
                case 3:
                    bytes = bytes[..at];
                    break;
                case 4:
                    bytes = [.. bytes[..at], .. Noise(random, random.Next(1, 9)), .. bytes[at..]];
                    break;
                default:
                    bytes = [.. bytes[..at], .. bytes[random.Next(at, bytes.Length)..]];
                    break;
            }
        }

        return bytes;
    }

    private void Run(Action<int> once) => Run(output, once);

    internal static void Run(ITestOutputHelper output, Action<int> once)
    {
        string? repeat = Environment.GetEnvironmentVariable("CHRONIK_FUZZ_SEED");
        if (repeat is not null)
        {
            once(int.Parse(repeat, CultureInfo.InvariantCulture));
            return;
        }

        string seconds = Environment.GetEnvironmentVariable("CHRONIK_FUZZ_SECONDS") ?? "2";
        TimeSpan limit = TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
        int first = Environment.TickCount;
        int runs = 0;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < limit; runs++)
        {
            int seed = unchecked(first + runs);
            try
            {
                once(seed);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"CHRONIK_FUZZ_SEED={seed}: {e.Message}", e);
            }
        }

        output.WriteLine($"{runs} runs from seed {first}");
    }

    /// <summary>An LZ4 frame may declare blocks of 1 or 4 MiB, however short it is. The decoder rents one from the pool. Else 0.</summary>
    private static int LargeLz4BlockOf(byte[] batch)
    {
        const int DescriptorAt = RecordBatchView.HeaderSize + 5;
        if (batch.Length <= DescriptorAt || new RecordBatchView(batch).Compression != CompressionType.Lz4) return 0;
        return ((batch[DescriptorAt] >> 4) & 7) switch { 6 => 1 << 20, 7 => 4 << 20, _ => 0 };
    }
}
