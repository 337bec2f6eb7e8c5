using Chronik.Protocol.Clients;

namespace Chronik.Clients;

/// <summary>The login of one connection. A broker closes a connection whose login has ended (KIP-368).</summary>
internal sealed class LoginSession(string address, string clientId, Stream stream, SaslCredentials credentials)
{
    private const long IntervalMsMin = 1100; // Brokers allow one new login a second.

    private Deadline _due;

    public bool IsDue => _due.HasPassed;

    /// <exception cref="ClientException">The broker refuses the login.</exception>
    public async Task LogInAsync(CancellationToken stop)
    {
        SaslLogin steps = new(credentials, clientId);
        byte[] size = new byte[sizeof(int)];
        while (steps.NextRequest() is { } request)
        {
            await stream.WriteAsync(request, stop).ConfigureAwait(false);
            await stream.ReadExactlyAsync(size, stop).ConfigureAwait(false);
            byte[] answer = SaslLogin.BufferFor(size);
            await stream.ReadExactlyAsync(answer, stop).ConfigureAwait(false);
            steps.Read(answer);
        }

        if (steps.Refusal is { } refusal) throw new ClientException($"{address} refuses the login of {credentials}: {refusal}");
        _due = steps.LifetimeMs <= 0
            ? Deadline.Never
            : Deadline.In(TimeSpan.FromMilliseconds(Math.Clamp(steps.LifetimeMs / 2, IntervalMsMin, int.MaxValue)));
    }
}
