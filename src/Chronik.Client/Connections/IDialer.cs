namespace Chronik.Client;

/// <summary>Connects a client to brokers: the commands use sockets; the console and actors use the node in their process.</summary>
internal interface IDialer
{
    /// <summary>For applications, a broker that is silent for this time counts as lost.</summary>
    static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long the application's own code may take to provide a login.</summary>
    TimeSpan GetLoginTimeout => TimeSpan.Zero;

    /// <summary>The addresses to ask first.</summary>
    IEnumerable<string> First { get; }

    /// <summary>What the user can do when none of the first addresses answers.</summary>
    string AdviceForFirst { get; }

    /// <summary>What the user can do when a broker that the cluster names does not answer.</summary>
    string AdviceForNamed { get; }

    /// <summary>The address of a broker that the cluster names.</summary>
    string AddressOf(int id, string host, int port);

    /// <param name="timeout">How long to wait for an answer.</param>
    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    /// <exception cref="ClientException">The broker refuses this client.</exception>
    Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop);
}
