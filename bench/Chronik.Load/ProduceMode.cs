using System.Collections.Concurrent;
using System.Diagnostics;

namespace Chronik.Load;

/// <summary>
/// Each request has a batch for every partition of a leader; a leader may have several connections. At a fixed rate, a connection has one
/// thread that sends and one that receives. Otherwise one thread does both: with two, small requests cost as much here as in the broker.
/// </summary>
internal static class ProduceMode
{
    public static Report Run(LoadOptions options)
    {
        Lane[] lanes;
        using (Connection admin = new(options))
        {
            admin.EnsureTopic(options);
            (Dictionary<int, (string Host, int Port)> brokers, int[] leaders) = admin.Locate(options.Topic);
            List<IGrouping<int, int>> led = Enumerable.Range(0, leaders.Length).GroupBy(partition => leaders[partition]).ToList();
            lanes =
            [
                .. from leader in led
                   from _ in Enumerable.Range(0, options.Connections)
                   select new Lane(options, brokers[leader.Key], [.. leader], leaders.Length),
            ];
        }

        long start = Stopwatch.GetTimestamp();
        foreach (Lane lane in lanes)
        {
            lane.Start();
        }

        foreach (Lane lane in lanes)
        {
            lane.Join();
        }

        double took = Stopwatch.GetElapsedTime(start).TotalSeconds;
        long records = lanes.Sum(l => l.Records);
        double megabytes = lanes.Sum(l => l.Bytes) / 1e6;
        Report report = new()
        {
            ["mode"] = "produce",
            ["records"] = records,
            ["records_s"] = Math.Round(records / took),
            ["mb"] = Math.Round(megabytes, 3),
            ["mb_s"] = Math.Round(megabytes / took, 2),
            ["errors"] = lanes.Sum(l => l.Errors),
        };
        if (lanes.FirstOrDefault(l => l.FirstError is not null)?.FirstError is { } error)
        {
            report["first_error"] = error;
        }

        Latencies.Into(report, string.Empty, lanes.Select(l => l.Times));
        return report;
    }

    private sealed class Lane(LoadOptions options, (string Host, int Port) leader, int[] partitions, int ofAll)
    {
        private readonly Connection _connection = new(options, leader.Host, leader.Port);
        private readonly SemaphoreSlim _window = new(options.InFlight);
        private readonly BlockingCollection<long> _due = [];
        private readonly List<Thread> _threads = [];
        private (long Id, short Epoch) _producer = (-1, -1);
        private volatile bool _broken;
        private int _batchLength;

        public Latencies Times { get; } = new();

        public long Records { get; private set; }

        public long Bytes { get; private set; }

        public long Errors { get; private set; }

        public string? FirstError { get; private set; }

        private bool IsPaced => options.Rate > 0;

        public void Start()
        {
            if (options.Idempotent)
            {
                _producer = _connection.InitProducerId();
            }

            _threads.Add(new Thread(Send));
            if (IsPaced) _threads.Add(new Thread(Receive));
            _threads.ForEach(t => t.Start());
        }

        public void Join()
        {
            _threads.ForEach(t => t.Join());
            _connection.Dispose();
        }

        private void Send()
        {
            (long id, short epoch) = _producer;
            byte[] batch = RecordBatches.Build(options.BatchRecords, options.RecordSize, id, epoch, out _);
            byte[] frame = Request(batch, out int[]? batchesAt);
            Pacer? pacer = IsPaced ? new Pacer(options.Rate / options.Connections / ofAll / options.BatchRecords) : null;
            long end = Stopwatch.GetTimestamp() + (long)(options.Duration.TotalSeconds * Stopwatch.Frequency);
            int sequence = 0;
            _batchLength = batch.Length;
            for (long sent = 0; sent < options.Requests && Stopwatch.GetTimestamp() < end && !_broken; sent++)
            {
                if (options.Idempotent)
                {
                    foreach (int at in batchesAt)
                    {
                        RecordBatches.StampSequence(frame.AsSpan(at, batch.Length), sequence);
                    }

                    // After the largest sequence number, the next one is 0.
                    sequence = (int)(((long)sequence + options.BatchRecords) & int.MaxValue);
                }

                long? due = pacer?.Next();
                if (!IsPaced && _window.CurrentCount == 0) Receive(_due.Take());
                _window.Wait();
                try
                {
                    _connection.Send(frame);
                }
                catch (System.Net.Sockets.SocketException e)
                {
                    Fail(e.Message);
                    break;
                }

                _due.Add(due ?? Stopwatch.GetTimestamp());
            }

            _due.CompleteAdding();
            if (!IsPaced) Receive();
        }

        private void Receive()
        {
            foreach (long due in _due.GetConsumingEnumerable()) Receive(due);
        }

        private void Receive(long due)
        {
            if (options.Acks == 0)
            {
                Count();
            }
            else if (!_broken)
            {
                try
                {
                    Read(_connection.Receive());
                    Times.Add(Stopwatch.GetTimestamp() - due);
                }
                catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
                {
                    Fail(e.Message);
                }
            }

            _window.Release();
        }

        private void Read(ReadOnlySpan<byte> body)
        {
            ResponseReader response = new(body);
            response.Int32();
            response.String();
            for (int left = response.Int32(); left > 0; left--)
            {
                int partition = response.Int32();
                short error = response.Int16();
                response.Skip(24);
                response.Skip(response.Int32() == 0 ? 0 : throw new LoadException($"partition {partition} refuses single records"));
                response.String();
                if (error == 0)
                {
                    Count();
                }
                else
                {
                    Errors++;
                    FirstError ??= $"partition {partition}: error {error}";
                }
            }
        }

        private void Count()
        {
            Records += options.BatchRecords;
            Bytes += _batchLength;
        }

        private void Fail(string error)
        {
            _broken = true;
            Errors++;
            FirstError ??= error;
        }

        private byte[] Request(byte[] batch, out int[] batchesAt)
        {
            RequestWriter request = new RequestWriter(Api.Produce, 8).String(null).Int16(options.Acks).Int32(30_000).Int32(1);
            request.String(options.Topic).Int32(partitions.Length);
            batchesAt = new int[partitions.Length];
            for (int p = 0; p < partitions.Length; p++)
            {
                request.Int32(partitions[p]).Bytes(batch);
                batchesAt[p] = request.Position - batch.Length;
            }

            return request.Frame();
        }
    }
}
