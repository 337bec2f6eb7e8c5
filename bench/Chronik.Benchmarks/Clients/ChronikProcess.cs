using System.Diagnostics;
using Confluent.Kafka;

namespace Chronik.Benchmarks;

/// <summary>One broker with default settings, in a temporary folder.</summary>
internal sealed class ChronikProcess(string program) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("measure-chronik-");
    private Process? _process;

    public string Servers { get; } = $"127.0.0.1:{Machine.FreePort()}";

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://127.0.0.1:{Machine.FreePort()}"),
    };

    public long ResidentBytes()
    {
        _process!.Refresh();
        return _process.WorkingSet64;
    }

    /// <summary>Includes the reads from the page cache. Needs Linux.</summary>
    public long BytesRead() => long.Parse(File.ReadLines($"/proc/{_process!.Id}/io").First().Split(' ')[1]);

    public TimeSpan ProcessorTime() => _process!.TotalProcessorTime;

    public async Task StartAsync(string untilServes)
    {
        _process = Process.Start(program, ["--data", _folder.FullName, "--kafka", Servers, "--http", Http.BaseAddress!.Authority]);
        for (Stopwatch waiting = Stopwatch.StartNew(); ; await Task.Delay(20))
        {
            try
            {
                await Http.GetStringAsync(untilServes);
                return;
            }
            catch (HttpRequestException) when (!_process.HasExited && waiting.Elapsed < Machine.Timeout)
            {
                // The broker is still starting.
            }
        }
    }

    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        Http.Dispose();
        _folder.Delete(recursive: true);
    }

    public IProducer<string, byte[]> NewProducer(int batchBytes) => new ProducerBuilder<string, byte[]>(new ProducerConfig
    {
        BootstrapServers = Servers,
        BatchSize = batchBytes,
        EnableIdempotence = true,
        EnableDeliveryReports = false,
    }).Build();

    /// <summary>The producers have no delivery reports, so this check finds refused records.</summary>
    public void RequireRecords(string topic, long expected)
    {
        ConsumerConfig config = new() { BootstrapServers = Servers, GroupId = "measure" };
        using IConsumer<Ignore, Ignore> consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        long found = consumer.QueryWatermarkOffsets(new TopicPartition(topic, 0), Machine.Timeout).High;
        if (found != expected) throw new InvalidDataException($"{topic} has {found} records instead of {expected}.");
    }
}
