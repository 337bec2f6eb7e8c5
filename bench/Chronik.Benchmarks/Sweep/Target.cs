namespace Chronik.Benchmarks;

/// <summary>A running broker, as bench/rows/sweep.py describes it.</summary>
/// <param name="Scale">Its size, as a multiple of the usual cluster.</param>
/// <param name="Folder">The working folder of commands, which has their profiles.</param>
/// <param name="Values">What steps can name with <c>$</c>. The calls need <c>chronik</c>, the ports, and the login.</param>
internal sealed record Target(bool IsKafka, int Scale, int Pid, string Folder, Dictionary<string, string> Values)
{
    public const string Host = "127.0.0.1";

    public string User => Values["user"];

    public string Password => Values["password"];

    public override string ToString() => $"{(IsKafka ? "Kafka" : "Chronik")} at {Scale} times the usual size";
}
