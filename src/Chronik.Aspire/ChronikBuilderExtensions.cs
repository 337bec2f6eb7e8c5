using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>Adds a Kafka-compatible broker to an Aspire application.</summary>
public static class ChronikBuilderExtensions
{
    /// <summary>
    /// Adds a Kafka-compatible broker. The broker is a process, not a container, so the tool <c>chronik</c> must be installed. Projects
    /// that reference the resource get the connection string HOST:PORT, as with AddKafka.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource, and of its connection string.</param>
    /// <param name="port">The port for Kafka clients; null for a free port.</param>
    public static IResourceBuilder<ChronikResource> AddChronik(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null)
    {
        ChronikResource chronik = new(name, builder.AppHostDirectory);
        builder.Services.AddKeyedSingleton<TemporaryFolder>(name, (_, _) => new());
        return builder.AddResource(chronik)
            .WithEndpoint(port: port, name: ChronikResource.KafkaEndpointName)
            .WithHttpEndpoint(name: ChronikResource.HttpEndpointName)
            .WithHttpHealthCheck("/health/ready", endpointName: ChronikResource.HttpEndpointName)
            .WithUrlForEndpoint(ChronikResource.HttpEndpointName, url => url.DisplayText = "Cluster")
            .WithUrlForEndpoint(ChronikResource.KafkaEndpointName, url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .WithIconName("MailMultiple")
            .WithOtlpExporter()
            .OnBeforeResourceStarted((resource, start, _) =>
            {
                // Aspire shows only in the dashboard why a program did not start.
                if (!IsInstalled(resource.Command))
                    start.Services.GetRequiredService<ILogger<ChronikResource>>().LogError("{Message}", Advice(resource));
                return Task.CompletedTask;
            })
            .WithEnvironment(context => PassSettings(context, chronik))
            .WithArgs(context => Configure(context, chronik));
    }

    /// <summary>Stores the records in a folder that stays when the application ends.</summary>
    /// <param name="builder">The broker.</param>
    /// <param name="folder">The folder, relative to the app host's folder. Each broker needs its own.</param>
    public static IResourceBuilder<ChronikResource> WithDataFolder(this IResourceBuilder<ChronikResource> builder, string folder)
    {
        builder.Resource.DataFolder = folder;
        return builder;
    }

    /// <summary>Serves the schema registry. Projects that reference a broker named kafka get KAFKA_SCHEMAREGISTRYURL.</summary>
    /// <param name="builder">The broker.</param>
    /// <param name="port">The port of the registry; null for a free port.</param>
    public static IResourceBuilder<ChronikResource> WithSchemaRegistry(this IResourceBuilder<ChronikResource> builder, int? port = null) =>
        builder.WithHttpEndpoint(port: port, name: ChronikResource.RegistryEndpointName)
            .WithUrlForEndpoint(ChronikResource.RegistryEndpointName, url => url.DisplayText = "Schema registry");

    /// <summary>Changes a setting of the broker. docs/reference/configuration.md lists all keys.</summary>
    /// <param name="builder">The broker.</param>
    /// <param name="key">The key, such as <c>chronik.broker.auto.create.topics.enable</c>.</param>
    /// <param name="value">The value.</param>
    public static IResourceBuilder<ChronikResource> WithSetting(this IResourceBuilder<ChronikResource> builder, string key, string value)
    {
        builder.Resource.Settings[key] = value;
        return builder;
    }

    private static string Advice(ChronikResource resource) =>
        $"{resource.Name} cannot start: the tool {resource.Command} is not on the PATH. Install it from a checkout of Chronik.Akka: "
        + "dotnet pack src/packages.slnf -o packages, then dotnet tool update chronik --global --source ./packages";

    private static bool IsInstalled(string program)
    {
        if (program != Path.GetFileName(program)) return true; // Only a name is searched on the PATH.
        string[] folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        return folders.Any(folder => File.Exists(Path.Combine(folder, OperatingSystem.IsWindows() ? program + ".exe" : program)));
    }

    /// <summary>Any setting may be a secret, and every user of a machine can read its command lines. So each gets a variable.</summary>
    private static void PassSettings(EnvironmentCallbackContext context, ChronikResource chronik)
    {
        foreach ((int index, KeyValuePair<string, string> setting) in chronik.Settings.Index())
            context.EnvironmentVariables[VariableOf(index)] = $"{setting.Key}={setting.Value}";
    }

    private static string VariableOf(int setting) => $"CHRONIK_SETTING_{setting}";

    private static void Configure(CommandLineArgsCallbackContext context, ChronikResource chronik)
    {
        string data = chronik.DataFolder
            ?? context.ExecutionContext.Services.GetRequiredKeyedService<TemporaryFolder>(chronik.Name).Path;
        EndpointReference kafka = chronik.PrimaryEndpoint;
        Add("--data", data);
        Add("--kafka", ReferenceExpression.Create($"127.0.0.1:{kafka.Property(EndpointProperty.TargetPort)}"));
        Add("--advertise", ReferenceExpression.Create($"localhost:{kafka.Property(EndpointProperty.Port)}"));
        Add("--http", ReferenceExpression.Create($"127.0.0.1:{chronik.HttpEndpoint.Property(EndpointProperty.TargetPort)}"));
        if (chronik.SchemaRegistryEndpoint is { Exists: true } registry)
            Add("--registry", ReferenceExpression.Create($"127.0.0.1:{registry.Property(EndpointProperty.TargetPort)}"));
        for (int i = 0; i < chronik.Settings.Count; i++) Add("--set", $"env:{VariableOf(i)}");

        void Add(string option, object value)
        {
            context.Args.Add(option);
            context.Args.Add(value);
        }
    }
}
