using Chronik.Http;

namespace Chronik.Server;

/// <summary>Reads all meters as text for Prometheus, but does not wait for those of a stalled node: some ask the disk.</summary>
/// <param name="exporter">The exporter's endpoint.</param>
internal sealed class MeterReader(RequestDelegate exporter, IServiceProvider services, Func<bool> isStalled)
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private static readonly TimeSpan StalledWait = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task<byte[]>? _reading;

    /// <summary>Null if the node is stalled, and its meters have not answered in time.</summary>
    public async Task<byte[]?> ReadAsync()
    {
        Task<byte[]> reading;

        // Scrapes share a reading that has not ended, so a meter that hangs keeps only one thread.
        lock (_lock) reading = _reading = _reading is { IsCompleted: false } ? _reading : Task.Run(ExportAsync);
        while (true)
        {
            await ((Task)reading).WaitAsync(StalledWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (reading.IsCompleted) return await reading.ConfigureAwait(false);
            if (isStalled()) return null;
        }
    }

    /// <summary>Uses its own request, which may outlive the scrape, and asks for neither compression nor another format.</summary>
    private async Task<byte[]> ExportAsync()
    {
        using MemoryStream text = new();
        DefaultHttpContext context = new() { RequestServices = services };
        context.Request.Method = HttpMethods.Get;
        context.Request.Path = MetricsRoutes.Path;
        context.Request.Headers.Accept = "text/plain; version=0.0.4";
        context.Response.Body = text;
        await exporter(context).ConfigureAwait(false);
        return context.Response.StatusCode == StatusCodes.Status200OK
            ? text.ToArray()
            : throw new InvalidOperationException($"the exporter of the metrics has answered {context.Response.StatusCode}");
    }
}
