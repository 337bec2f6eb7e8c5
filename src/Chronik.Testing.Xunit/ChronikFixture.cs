using System.Collections.Concurrent;
#if XUNIT_V3
using Completion = System.Threading.Tasks.ValueTask;
#else
using Completion = System.Threading.Tasks.Task;
#endif

namespace Chronik.Testing.Xunit;

/// <summary>
/// A fixture with a broker that several tests share: those of a class, of a collection or, with xunit.v3, of an assembly. Use different
/// topics and groups in each test.
/// </summary>
public class ChronikFixture : global::Xunit.IAsyncLifetime
{
    private const int MostLines = 10_000;

    private readonly ConcurrentQueue<string> _log = new();
    private ChronikBroker? _broker;

    /// <summary>The broker.</summary>
    public ChronikBroker Broker =>
        _broker ?? throw new InvalidOperationException("The broker runs while xunit runs tests with this fixture.");

    /// <summary>Starts the broker. xunit calls this method.</summary>
    public async Completion InitializeAsync() => _broker = await ChronikBroker.StartAsync(options =>
    {
        Configure(options);
        Action<string>? other = options.Log;
        options.Log = line =>
        {
            _log.Enqueue(line);
            if (_log.Count > MostLines) _log.TryDequeue(out _);
            other?.Invoke(line);
        };
    }).ConfigureAwait(false);

    /// <summary>Stops the broker. xunit calls this method.</summary>
    public async Completion DisposeAsync()
    {
        if (_broker is not null) await _broker.DisposeAsync().ConfigureAwait(false);
        GC.SuppressFinalize(this);
    }

    /// <summary>Override this in your own fixture to change the broker's options.</summary>
    /// <param name="options">The options.</param>
    protected virtual void Configure(ChronikBrokerOptions options)
    {
    }

    /// <summary>Returns and removes the lines that the broker has logged since the last call.</summary>
    internal IEnumerable<string> TakeLog()
    {
        while (_log.TryDequeue(out string? line)) yield return line;
    }
}
