using System.Diagnostics;

namespace Chronik.EndToEnd.Tests;

/// <summary>The clients on this machine. Tests of missing clients are skipped, and never fail.</summary>
internal static class Installed
{
    public static string? KafkaHome { get; } = Environment.GetEnvironmentVariable("CHRONIK_KAFKA_HOME");

    /// <summary>Arguments of java for one of Kafka's tools. The tools run for a second or two, and mostly load classes.</summary>
    /// <remarks>The first tool leaves an archive of its classes, which halves the time of the others.</remarks>
    public static string[] JavaOptions =>
    [
        "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", Path.Combine(KafkaHome!, "libs", "*"),
        "-Xlog:disable", File.Exists(JavaClasses) ? $"-XX:SharedArchiveFile={JavaClasses}" : $"-XX:ArchiveClassesAtExit={JavaClasses}",
    ];

    /// <summary>Kafka Streams and its RocksDB, in any folder of <see cref="KafkaHome"/>.</summary>
    public static string[] StreamsJars => [.. JarsLike("kafka-streams-?.*"), .. JarsLike("rocksdbjni-*")];

    public const string Python = "/usr/bin/python3";

    private static readonly string JavaClasses = Path.Combine(AppContext.BaseDirectory, "kafka-tools.jsa");

    private static readonly Lazy<string?> NoKcat = new(() => Missing("kcat", "kcat", "-V"));

    private static readonly Lazy<string?> NoKafkaJs = new(() => Missing("kafkajs (NODE_PATH)", "node", "-e", "require('kafkajs')"));

    private static readonly Lazy<string?> NoKafkaPython = new(() => Missing("python3-kafka", Python, "-c", "import kafka"));

    private static readonly Lazy<string?> NoJava = new(() =>
        KafkaHome is null ? "CHRONIK_KAFKA_HOME is not set"
        : !Directory.Exists(Path.Combine(KafkaHome, "libs")) ? $"CHRONIK_KAFKA_HOME={KafkaHome} has no libs/"
        : Missing("java", "java", "-version"));

    private static readonly Lazy<string?> NoGit = new(() =>
        Missing("git", "git", "--version") ?? (Path.Exists(Path.Combine(Shell.Repository, ".git")) ? null : "this is not a git checkout"));

    public static string? SkipReason(Client client) => client switch
    {
        Client.Kcat => NoKcat.Value,
        Client.KafkaJs => NoKafkaJs.Value,
        Client.KafkaPython => NoKafkaPython.Value,
        Client.Java => NoJava.Value,
        Client.Streams => NoJava.Value ?? (JarsLike("kafka-streams-?.*").Length == 0 ? $"{KafkaHome} has no jar of Kafka Streams" : null),
        Client.Git => NoGit.Value,
        _ => throw new ArgumentOutOfRangeException(nameof(client)),
    };

    /// <summary>Why a program cannot be used; null if it can.</summary>
    public static string? Missing(string name, string file, params string[] probe)
    {
        try
        {
            ProcessStartInfo start = new(file, probe) { RedirectStandardOutput = true, RedirectStandardError = true };
            using Process? process = Process.Start(start);
            process!.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return process.ExitCode == 0 ? null : $"{name} is not installed";
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return $"{name} is not installed";
        }
    }

    private static string[] JarsLike(string name) => Directory.GetFiles(KafkaHome!, $"{name}.jar", SearchOption.AllDirectories);
}

public enum Client
{
    Kcat,
    KafkaJs,
    KafkaPython,
    Java,
    Streams,
    Git,
}

/// <summary>A test that needs a client; skipped with the reason where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ClientFactAttribute : FactAttribute
{
    public ClientFactAttribute(params Client[] clients) => Skip = clients.Select(Installed.SkipReason).OfType<string>().FirstOrDefault();
}

/// <summary>As <see cref="ClientFactAttribute"/>, with data.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ClientTheoryAttribute : TheoryAttribute
{
    public ClientTheoryAttribute(Client client) => Skip = Installed.SkipReason(client);
}
