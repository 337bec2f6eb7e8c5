using System.Text.Json;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Bounds the memory and the processors that requests take from the broker. Requests beyond a limit wait for their turn.</summary>
internal sealed class RequestLimits
{
    /// <summary>Leaves room for the escapes in the largest schema.</summary>
    public const int BodyBytes = 4 * SchemaLimits.SchemaBytes;

    private const int SmallBodyBytes = 32 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _largeBodies = new(4);
    private readonly SemaphoreSlim _parsers = new(2);

    public static async Task<JsonElement> ReadBodyAsync(HttpContext context)
    {
        if (context.Request.ContentLength > BodyBytes) throw TooLarge();
        using CancellationTokenSource limit = new(Timeout);
        using MemoryStream body = new();
        byte[] chunk = new byte[4096];
        try
        {
            while (await context.Request.Body.ReadAsync(chunk, limit.Token).ConfigureAwait(false) is int count and > 0)
            {
                if (body.Length + count > BodyBytes) throw TooLarge();
                body.Write(chunk, 0, count);
            }
        }
        catch (Exception error) when (error is OperationCanceledException or IOException)
        {
            throw new RegistryException(RegistryErrors.BadRequest, $"The body is cut off, or took more than {Timeout.TotalSeconds} s.");
        }

        ReadOnlySpan<byte> bytes = body.GetBuffer().AsSpan(0, (int)body.Length);
        if (bytes.IsEmpty) throw new RegistryException(StatusCodes.Status422UnprocessableEntity, "The request needs a JSON body.");
        return JsonFields.ParseObject(bytes is [0xEF, 0xBB, 0xBF, .. var afterMark] ? afterMark : bytes);
    }

    /// <summary>Null for a small body, so that slow senders of large ones do not hold up producers.</summary>
    public async Task<IDisposable?> TurnForBodyAsync(HttpContext context)
    {
        bool isSmall = context.Request.Method is not ("POST" or "PUT") || context.Request.ContentLength <= SmallBodyBytes;
        return isSmall ? null : await WaitAsync(_largeBodies, context.RequestAborted).ConfigureAwait(false);
    }

    public async Task<T> ParseAsync<T>(Func<T> work, CancellationToken stop)
    {
        using IDisposable turn = await WaitAsync(_parsers, stop).ConfigureAwait(false);
        return work();
    }

    private static async Task<IDisposable> WaitAsync(SemaphoreSlim turns, CancellationToken stop) =>
        await turns.WaitAsync(Timeout, stop).ConfigureAwait(false)
            ? new Turn(turns)
            : throw new RegistryException(RegistryErrors.Timeout, $"The registry was busy for {Timeout.TotalSeconds} s. Try again.");

    private static RegistryException TooLarge() =>
        new(RegistryErrors.SchemaTooLarge, $"The request is too large: the limit is {BodyBytes} bytes.");

    private sealed class Turn(SemaphoreSlim turns) : IDisposable
    {
        public void Dispose() => turns.Release();
    }
}
