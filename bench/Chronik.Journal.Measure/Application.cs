using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Journal.Measure;

/// <summary>An actor system with one of the journals.</summary>
internal sealed record Application(string Name, IHost Host) : IAsyncDisposable
{
    public static async Task<Application> StartAsync(string name, Action<AkkaConfigurationBuilder> configure)
    {
        IHost host = await new HostBuilder().ConfigureServices(services => services.AddAkka(name, configure)).StartAsync();
        return new Application(name, host);
    }

    public IActorRef NewWriter(string id) => Host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Writer>(id));

    /// <summary>The milliseconds from the creation of an actor to its first answer.</summary>
    public async Task<double> RecoverAsync(string id, int events)
    {
        TimeSpan time = await Machine.TimeAsync(async () =>
        {
            IActorRef actor = NewWriter(id);
            int found = await actor.Ask<int>(0, Machine.Timeout);
            actor.Tell(PoisonPill.Instance);
            if (found != events) throw new InvalidDataException($"{Name} has recovered {found} of {events} events.");
        });
        return time.TotalMilliseconds;
    }

    public async ValueTask DisposeAsync()
    {
        await Host.StopAsync();
        Host.Dispose();
    }
}
