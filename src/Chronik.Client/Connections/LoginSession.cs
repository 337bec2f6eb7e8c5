using Chronik.Protocol.Clients;

namespace Chronik.Client;

/// <summary>The login of one connection. A broker closes a connection whose login has ended (KIP-368).</summary>
internal sealed class LoginSession(string address, string clientId, Stream stream, SaslCredentials credentials)
{
    private const long IntervalMsMin = 1100; // Brokers allow one new login a second.

    private Deadline _nextLogin;

    /// <summary>True if it is time to log in again.</summary>
    public bool IsDue => _nextLogin.HasPassed;

    /// <exception cref="ClientException">The broker refuses the login.</exception>
    public async Task LogInAsync(CancellationToken stop)
    {
        SaslLogin steps = new(credentials, clientId);
        byte[] lengthPrefix = new byte[sizeof(int)];
        while (steps.NextRequest() is { } request)
        {
            await stream.WriteAsync(request, stop).ConfigureAwait(false);
            await stream.ReadExactlyAsync(lengthPrefix, stop).ConfigureAwait(false);
            byte[] answer = SaslLogin.BufferFor(lengthPrefix);
            await stream.ReadExactlyAsync(answer, stop).ConfigureAwait(false);
            steps.Read(answer);
        }

        if (steps.Refusal is { } refusal) throw new ClientException($"{address} refuses the login of {credentials}: {refusal}");
        // A login without a lifetime never ends. Any other is renewed after half of its lifetime, well before it ends.
        _nextLogin = steps.LifetimeMs <= 0
            ? Deadline.Never
            : Deadline.In(TimeSpan.FromMilliseconds(Math.Clamp(steps.LifetimeMs / 2, IntervalMsMin, int.MaxValue)));
    }
}
