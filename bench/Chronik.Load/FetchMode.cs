using System.Diagnostics;

namespace Chronik.Load;

/// <summary>Reads the topic from its start to its end at the start of the run; each connection reads all of it.</summary>
internal static class FetchMode
{
    public static Report Run(LoadOptions options)
    {
        Reader[] readers = Enumerable.Range(0, options.Connections).Select(_ => new Reader(options)).ToArray();
        long start = Stopwatch.GetTimestamp();
        Thread[] threads = readers.Select(r => new Thread(r.Run)).ToArray();
        Array.ForEach(threads, t => t.Start());
        Array.ForEach(threads, t => t.Join());
        double took = Stopwatch.GetElapsedTime(start).TotalSeconds;
        double megabytes = readers.Sum(r => r.Bytes) / 1e6;
        Report report = new()
        {
            ["mode"] = "fetch",
            ["records"] = readers.Sum(r => r.Records),
            ["mb"] = Math.Round(megabytes, 3),
            ["mb_s"] = Math.Round(megabytes / took, 2),
            ["errors"] = readers.LongCount(r => r.Error is not null),
        };
        if (readers.FirstOrDefault(r => r.Error is not null)?.Error is { } error)
        {
            report["first_error"] = error;
        }

        Latencies.Into(report, string.Empty, readers.Select(r => r.Times));
        return report;
    }

    /// <summary>A Fetch request without a session, for these partitions and offsets.</summary>
    public static RequestWriter Request(
        string topic, IReadOnlyList<(int Partition, long Offset)> from, int maxWaitMs, int maxBytes, int partitionMaxBytes)
    {
        RequestWriter request =
            new RequestWriter(Api.Fetch, 11).Int32(-1).Int32(maxWaitMs).Int32(1).Int32(maxBytes).Int8(0).Int32(0).Int32(-1);
        request.Int32(1).String(topic).Int32(from.Count);
        foreach ((int partition, long offset) in from)
        {
            request.Int32(partition).Int32(-1).Int64(offset).Int64(-1).Int32(partitionMaxBytes);
        }

        return request.Int32(0).String(string.Empty);
    }

    public delegate void OnRecords(int partition, ReadOnlySpan<byte> records);

    public static void Read(ReadOnlySpan<byte> body, OnRecords onRecords)
    {
        ResponseReader response = new(body);
        response.Int32();
        if (response.Int16() is not 0 and var failed)
        {
            throw new LoadException($"fetch: error {failed}");
        }

        response.Int32();
        for (int topics = response.Int32(); topics > 0; topics--)
        {
            response.String();
            for (int left = response.Int32(); left > 0; left--)
            {
                int partition = response.Int32();
                if (response.Int16() is not 0 and var error)
                {
                    throw new LoadException($"fetch from partition {partition}: error {error}");
                }

                // High watermark, last stable offset, log start offset; aborted transactions; preferred replica.
                response.Skip(24);
                response.Skip(16 * Math.Max(0, response.Int32()));
                response.Int32();
                onRecords(partition, response.Bytes());
            }
        }
    }

    private sealed class Reader(LoadOptions options)
    {
        public Latencies Times { get; } = new();

        public long Bytes { get; private set; }

        public long Records { get; private set; }

        public string? Error { get; private set; }

        public void Run()
        {
            try
            {
                ReadAll();
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException or LoadException)
            {
                Error = e.Message;
            }
        }

        private void ReadAll()
        {
            using Connection connection = new(options);
            int partitions = connection.EnsureTopic(options);
            long[] end = connection.ListOffsets(options.Topic, partitions, -1);
            long[] at = connection.ListOffsets(options.Topic, partitions, -2);
            if (options.Follows)
            {
                (at, end) = (end, [.. Enumerable.Repeat(long.MaxValue, partitions)]);
            }

            long deadline = Stopwatch.GetTimestamp() + (long)(options.Duration.TotalSeconds * Stopwatch.Frequency);
            while (Stopwatch.GetTimestamp() < deadline)
            {
                (int, long)[] open = Enumerable.Range(0, partitions).Where(p => at[p] < end[p]).Select(p => (p, at[p])).ToArray();
                if (open.Length == 0)
                {
                    return;
                }

                long asked = Stopwatch.GetTimestamp();
                ReadOnlySpan<byte> body = connection.Ask(Request(options.Topic, open, 500, options.MaxBytes, options.MaxBytes / 6));
                Times.Add(Stopwatch.GetTimestamp() - asked);
                Read(body, (partition, records) =>
                {
                    long next = RecordBatches.Walk(records, at[partition], out int whole);
                    Records += next - at[partition];
                    Bytes += whole;
                    at[partition] = next;
                });
            }
        }
    }
}
