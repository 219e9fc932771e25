# Textes de sfha. Le français est la source : ajouter ici d’abord, puis dans en/.
# Espace insécable (U+00A0) avant : ; ! ? et à l’intérieur des guillemets ; un test y veille.
# Zéro est « one » en français : toujours { $count } dans [one], et [0] là où c’est plus naturel.

## Nombres, tailles, durées

format-percent = { $n } %
format-millis = { $n } ms
format-seconds = { $n } s
format-age-s = { $s } s
format-age-m = { $m } min { $s } s
format-age-h = { $h } h { $m }
format-age-d = { $d } j { $h } h
format-days = { $n ->
        [one] { $n } jour
       *[other] { $n } jours
    }
format-hours = { $n ->
        [one] { $n } heure
       *[other] { $n } heures
    }
format-minutes = { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
format-b = { $n } o
format-kb = { $n } ko
format-mb = { $n } Mo
format-gb = { $n } Go
format-tb = { $n } To
format-b-s = { $n } o/s
format-kb-s = { $n } ko/s
format-mb-s = { $n } Mo/s
format-gb-s = { $n } Go/s
format-date-time = { $date } { $time }
format-in = { $at }, dans { $left }
format-past = { $at }, dépassé

## États

node-online = en ligne
node-offline = hors ligne
node-unknown = inconnu
node-no-daemon = sans démon
node-standby = en veille
role-leader = leader
role-witness = témoin
role-server = serveur
role-here = ce nœud
vip-active = active
vip-acquiring = activation
vip-releasing = libération
vip-waiting = en attente
vip-stopped = arrêtée
vip-failed = en échec
vip-conflict = conflit
vip-unknown = inconnue
peer-connected = connecté
peer-stale = déconnecté
peer-never = jamais vu
peer-foreign = { $name } (hors cluster)
service-active = actif
service-degraded = dégradé
service-starting = démarrage
service-stopping = s’arrête
service-being-started = démarrage en cours
service-being-stopped = arrêt en cours
service-being-retried = nouvel essai en cours
service-stopped = arrêté
service-stopped-by-operator = arrêt demandé
service-failed = en échec
service-unknown = inconnu
service-elsewhere = tourne hors de sfha sur { $names }
service-container = { $problem ->
        [restarting] conteneur { $name } en cours de redémarrage
        [failed] conteneur { $name } terminé en erreur
        [not-started] démarrage du conteneur { $name } impossible
        [stopped] conteneur { $name } arrêté en dehors de sfha
        [removed] conteneur { $name } supprimé en dehors de sfha
        [docker-stopped] conteneur { $name } arrêté avec Docker
        [not-in-project] conteneur { $name } absent après une bascule
        [waiting] conteneur { $name } en attente d’un autre conteneur
        [no-data] conteneur { $name } privé de ses fichiers
        [no-image] conteneur { $name } en attente de l’image qui a écrit ses fichiers en dernier
        [writes-outside] le conteneur { $name } écrit dans un dossier non répliqué ; lancez sfha protect sur son nœud
       *[unhealthy] contrôle de santé du conteneur { $name } en échec
    }
service-containers-stopped = pour le démarrer, utilisez Docker ou « sfha service restart { $name } »
service-containers-docker-stopped = il redémarre avec « systemctl start docker » sur son nœud, une fois toute maintenance terminée
service-containers-not-in-project = mettez COMPOSE_PROFILES ou COMPOSE_FILE dans le .env du projet et redémarrez le service, ou supprimez le conteneur
service-containers-no-image = sfha tente de la récupérer ; si aucun nœud ni registre ne l’a, chargez l’image qu’indique « sfha service logs { $name } », ou restaurez un instantané d’une autre version
service-containers-removed = pour le recréer, utilisez Compose ; si le projet est abandonné, lancez « sfha service remove { $name } »
project-no-symlink = ce chemin doit être un lien symbolique vers
project-data-elsewhere = ce dossier n’est pas répliqué ; sfha service set --local-data démarre sans ses fichiers, qui sont sur
project-no-docker = Docker ne répond pas
project-no-compose = impossible de lancer Compose
project-unreadable = Compose ne peut pas lire le projet ; dans son dossier, lancez
project-timed-out = délai dépassé
project-old-cgroups = les projets Compose exigent cgroup v2
project-name-taken = un autre projet porte le même nom
project-nothing-runs = aucun conteneur du projet ne tourne
project-escaped = tourne hors de sa slice, où sfha ne pourrait pas l’arrêter
project-not-mounted = le volume Docker ne contient pas les fichiers répliqués ; vérifiez data-root dans /etc/docker/daemon.json, puis redémarrez le service
project-damaged-approval = ce fichier, qui contient la version approuvée du projet, est endommagé ; vérifiez les fichiers Compose, puis supprimez-le
project-damaged-record = ce fichier, qui désigne les images du projet, est endommagé ; vérifiez que ce nœud a les dernières images, puis supprimez-le
project-no-cgroup = impossible d’écrire dans le cgroup du projet
service-exit-reason = « { $reason } » sur { $node }
health-good = OK
health-bad = en échec
health-none = en attente
health-unchecked = aucun contrôle
health-idle = suspendu
probe-http = HTTP
probe-tcp = TCP
probe-systemd = systemd
probe-program = programme
probe-ocf = agent OCF
check-timed-out = délai dépassé
check-refused = connexion refusée
check-unreachable = injoignable
check-name = nom introuvable
check-target = cible invalide (HÔTE:PORT attendu)
check-url = URL invalide
check-answer = réponse illisible
check-certificate = certificat refusé
check-ca-file = fichier d’autorités illisible
check-body = texte attendu absent de la réponse
check-status = réponse HTTP { $status }
check-exit = code de retour { $code }
check-killed = programme tué
check-program = lancement du programme impossible
check-user = utilisateur inconnu
check-systemd = systemd ne répond pas
check-unit = unité { $state }
token-open = utilisable
token-redeemed = utilisé
token-expired = expiré
phase-unconfigured = Ce nœud n’appartient à aucun cluster.
phase-disconnected = Corosync ne répond pas sur ce nœud.
phase-synchronising = Synchronisation des membres en cours.
phase-inquorate = Pas de quorum.
phase-operational = En service.
phase-leaving = Arrêt du démon et libération des ressources en cours.
backend-kernel = noyau
backend-userspace = espace utilisateur
path-direct = direct
path-relay = via { $node }
endpoint-unresolved = le nom de son endpoint n’est pas résolu
endpoint-unreachable = aucun endpoint connu ne répond
endpoint-unknown = aucun endpoint connu, la connexion doit venir de lui
peer-not-direct = { $node } n’est pas joignable directement : { $problem }.
peer-loses = { $node } : { $share } des sondes restent sans réponse.
step-daemon = Démarrage du démon
step-checking = Vérification des prérequis
step-keys = Création des clés
step-interface = Activation de wg-sfha
step-contacting = Connexion au cluster
step-admission = Admission par les membres du cluster
step-files = Écriture de la configuration
step-corosync = Démarrage de Corosync
step-membership = Attente du quorum et de l’état du cluster
step-key-prepare = Annonce de la nouvelle clé
step-key-commit = Passage à la nouvelle clé
step-key-cleanup = Suppression de l’ancienne clé
step-of-node = { $node } : { $step }
step-other = Étape suivante

## Tout va-t-il bien ?

all-well = Tout va bien : { $nodes ->
        [one] { $nodes } nœud
       *[other] { $nodes } nœuds
    } en ligne, { $vips ->
        [0] aucune VIP
        [one] { $vips } VIP active
       *[other] { $vips } VIP actives
    }.
concern-no-quorum = Pas de quorum : { $votes ->
        [0] aucun vote présent
        [one] { $votes } vote présent
       *[other] { $votes } votes présents
    } (minimum { $needed }).
concern-no-leader = Pas de leader.
concern-maintenance = Maintenance : bascules, démarrages et arrêts suspendus.
concern-maintenance-until = Maintenance (fin : { $at }) : bascules, démarrages et arrêts suspendus.
concern-maintained = En maintenance, sans bascule : { $names }.
concern-missing-tie = { $kind ->
        [container] { $name } a besoin du conteneur { $shared }, mais ne démarre ni ne s’arrête avec { $other }.
        [folder] { $name } utilise { $shared }, qui ne suit que { $other }.
       *[network] { $name } et { $other } partagent le réseau Docker { $shared }, et une bascule les séparerait.
    } Pour les garder ensemble : sfha service set { $name } --with { $with }
concern-stopped = { $name } a été arrêté par un opérateur. Pour le démarrer : { $command }
concern-versions = Versions de sfha différentes : { $nodes }.
concern-offline = { $count ->
        [one] { $count } nœud hors ligne : { $names }.
       *[other] { $count } nœuds hors ligne : { $names }.
    }
concern-unreachable = Ce nœud ne joint pas { $names }.
concern-left-ring = Messages perdus : ce nœud a quitté l’anneau et réessaie. Vérifiez la MTU.
concern-stepped-out = { $node } reste hors de l’anneau : paquets perdus ou retardés avec { $names }.
concern-too-old = sfha est trop ancien sur { $names } : les autres nœuds ne reprennent plus rien. Arrêtez-le, mettez-le à jour, puis redémarrez-le.
concern-cloned = Deux machines se présentent comme { $node }. Éteignez le clone.
concern-outdated = Des nœuds inconnus de celui-ci ont le quorum. S’il vient d’un snapshot, il doit rejoindre à nouveau le cluster.
concern-alone-in-conflict = Aucun service ne démarrera. Si ce serveur vient d’un snapshot, son cluster tourne peut-être encore.
concern-disk-failed = État du cluster non enregistré sur { $names } : disque plein ou en lecture seule.
concern-disk-full = Disque plein sur { $names }.
concern-drill-failed = { $name } a échoué sur { $node } lors d’un exercice. Corrigez la cause, puis lancez : { $command }
concern-uncovered = { $count ->
        [one] { $count } conteneur répond sur la VIP { $vips } et resterait sur { $node } : { $names }. Protégez-le, ou ajoutez-lui le label sfha.stays=true.
       *[other] { $count } conteneurs répondent sur la VIP { $vips } et resteraient sur { $node } : { $names }. Protégez-les, ou ajoutez-leur le label sfha.stays=true.
    }
concern-only-node = Si { $node } tombe en panne, aucun autre nœud ne peut reprendre { $names }.
concern-only-relay = Si { $node } tombe en panne, { $names } perdent leur seul relais.
concern-needs-line = { $node } dépend d’Internet pour joindre { $other }. Autorisez WireGuard sur leur LAN.
concern-narrow = Gros paquets perdus de { $node } à { $other }. Lancez : { $command }
concern-too-narrow = Paquets de plus de { $mtu } octets perdus de { $node } à { $other } : réparez le chemin.
concern-disk-stalled = Le disque de { $names } ne répond plus.
concern-cut-off = Ce nœud ne sert rien. Les ressources sont peut-être actives sur les autres.
concern-serves-by-lease = Ce nœud garde ses ressources tant qu’une majorité lui répond encore.
concern-no-daemon = Le démon sfhad ne répond pas sur { $names }.
concern-only-server = { $node } est le seul serveur, et un témoin ne peut pas prendre le relais. Pour en ajouter un : { $command }
concern-standby = En veille : { $names }.
concern-device = Le qdevice { $host } ne vote pas pour { $nodes } : { $why }.
advice-one-node = Un seul nœud : s’il tombe en panne, aucun autre ne prend le relais.
advice-last-node = Si un nœud de plus tombe en panne, tout s’arrête.
advice-two-votes = Deux nœuds sans troisième vote : si leur liaison est coupée, les deux gardent les VIP.
    Pour l’éviter : sfha qdevice setup HÔTE
advice-even-votes = { $count } nœuds : si le réseau les coupe en deux moitiés, les deux s’arrêtent.
    Pour l’éviter : sfha qdevice setup HÔTE
advice-site-quorum = Si le site { $site } tombe, tout s’arrête : le quorum est perdu.
    Pour l’éviter, répartissez les votes sur trois sites (nœuds ou qdevice).
advice-site-relay = Si le site { $site } tombe, tout s’arrête : il sert de relais aux autres.
advice-site-resource = Si le site { $site } tombe, il reste trop peu de nœuds pour { $names }.
advice-site-fencing = Si le site { $site } tombe, le fencing de { $names } échoue : aucune reprise.
advice-sites = Les latences suggèrent { $count } sites : { $sites }.
    Pour les nommer : sfha node set NŒUD --site NOM
advice-latency = { $node } et { $other } sont trop éloignés pour le profil { $profile } (latence : { $time }).
advice-device-far = Le qdevice { $host } est trop éloigné pour le profil { $profile } (latence : { $time }).
latency-change = Pour éviter des bascules injustifiées : sfha profile { $profile }
latency-change-device = Retirez le qdevice, lancez « sfha profile { $profile } », puis remettez-le en place.
latency-no-profile = Aucun profil n’est plus tolérant. Améliorez la liaison, ou rapprochez la machine.
advice-fencing-gap = Une panne peut laisser arrêtées les ressources de { $names }.
    Détails : sfha stonith status
device-no-program = corosync-qdevice n’est pas installé ici ({ PACKAGE_MANAGER() } install corosync-qdevice)
device-no-certificate = ce nœud n’a pas de certificat pour lui (sfha qdevice setup HÔTE)
device-certificate = il refuse le certificat (sfha qdevice setup HÔTE)
device-refused = il refuse la connexion sans chiffrement (sfha qdevice setup HÔTE)
device-unreachable = sans réponse
device-timed-out = il répond trop tard (vérifiez sa liaison et sa charge)
device-start-failed = corosync-qdevice ne démarre pas (journalctl -u corosync-qdevice)
device-no-vote = il est connecté, mais n’a pas voté
device-changing = un nœud utilise encore le qdevice précédent
device-elsewhere = « sfha qdevice status » en affiche la cause sur ces nœuds
concern-vip = VIP { $name } : { $state }.
concern-vip-problem = VIP { $name } : { $state } ({ $why }).
concern-vip-lacking = VIP { $name } : { $why } ({ $node }), et aucun autre nœud n’est en meilleur état.
concern-vip-conflict = VIP { $name } : { $holder ->
        [no-value] { $address } est déjà utilisée par { $by }, aucun nœud ne l’active.
       *[other] { $address } est aussi utilisée par { $by } ; { $holder } la conserve.
    }
concern-mesh = Maillage : { $missing ->
        [one] { $missing } pair sans réponse sur { $peers }.
       *[other] { $missing } pairs sans réponse sur { $peers }.
    }
concern-link = { $name ->
        [mesh] Le lien Corosync du maillage n’atteint pas { $names }.
        [lan] Le lien Corosync du réseau local n’atteint pas { $names }.
       *[other] Le lien Corosync { $name } n’atteint pas { $names }.
    }
concern-service = Service { $name } : { $state }.
concern-service-problem = Service { $name } : { $state } ({ $why }).
concern-health = { $nodes ->
        [no-value] Contrôle de santé { $name } en échec.
       *[other] Contrôle de santé { $name } en échec sur { $nodes }.
    }
concern-health-pending = Le contrôle de santé { $name } ne réussit pas encore : { $why }.
concern-fencing = Fencing en attente : { $names }.
unconfigured = Ce nœud n’appartient à aucun cluster.
unconfigured-next =
    Pour créer un cluster :
      sfha init --cluster NOM --mesh --ip 10.100.0.1/24
    Pour en rejoindre un, avec un jeton créé par « sfha mesh token » :
      sfha join

## Tableaux

col-node = NŒUD
col-id = ID
col-state = ÉTAT
col-address = ADRESSE
col-site = SITE
col-role = RÔLE
col-vip = VIP
col-interface = INTERFACE
col-service = SERVICE
col-project = PROJET
col-container = CONTENEUR
col-usage = PORTS ET CONSOMMATION
status-no-containers = Impossible de lister les conteneurs. { $why }
col-unit = UNITÉ
col-failures = ÉCHECS
col-check = CONTRÔLE
col-kind = TYPE
col-error = DERNIÈRE ERREUR
col-peer = PAIR
col-handshake = HANDSHAKE
col-rx = REÇU
col-tx = ÉMIS
col-rtt = LATENCE
col-endpoint = ENDPOINT
col-initiator = ÉMETTEUR
col-used-by = UTILISÉ PAR
col-expires = EXPIRATION
no-nodes = Aucun nœud.
no-vips = Aucune VIP. Pour en ajouter une : sfha vip add NOM IP/CIDR
no-services = Aucun service. Pour en ajouter un : sfha service add NOM UNITÉ
no-services-yet = Aucun service. Appuyez sur p pour protéger un service de ce nœud.
no-vips-yet = Aucune VIP. Touche p pour protéger un service, w pour les autres actions.
no-health = Aucun contrôle de santé.
no-peers = Aucun pair. Pour inviter un nœud : sfha mesh token
no-peers-yet = Aucun pair. Pour inviter un nœud : w, « { wizard-token } »
no-tokens = Aucun jeton. Pour en créer un : sfha mesh token
interface-auto = auto

## Faits

fact-cluster = Cluster
fact-quorum = Quorum
survives = { $count ->
        [0] Ne tolère aucune panne de nœud
        [one] Tolère { $count } panne de nœud
       *[other] Tolère { $count } pannes de nœud
    }
survives-site = { $nodes } ou la perte d’un site
survives-more = { $count ->
        [0] Ne tolère aucune autre panne de nœud
        [one] Tolère { $count } autre panne de nœud
       *[other] Tolère { $count } autres pannes de nœud
    }
safety-no-fencing = sans fencing
safety-dry-run = fencing simulé
safety-levels = { $count ->
        [one] fencing à { $count } niveau
       *[other] fencing à { $count } niveaux
    }
safety-needs-quorum = le bail ne suffit pas avant le retour de tous les nœuds
safety-third-vote = avec troisième vote
safety-no-third-vote = sans troisième vote
safety-casting-vote = avec vote de départage
safety-no-casting-vote = sans vote de départage
fact-leader = Leader
fact-latency = Latence
fact-detection = Détection
fact-mesh = Maillage
fact-links = Liens
fact-fencing = Fencing
fact-interface = Interface
fact-address = Adresse
fact-key = Clé publique
fact-auto-remove = Retrait auto
auto-remove-after = après { $time } d’absence
fact-rotating = Rotation
rotating-prepare = { $node } : nouvelle clé à annoncer (sfha mesh rotate-keys --node { $node })
rotating-commit = { $node } : nouvelle clé annoncée, pas encore utilisée
rotating-cleanup = { $node } : nouvelle clé en service, ancienne à supprimer
fact-seen = vu de { $node } (sfhad { $version })
quorum-yes = atteint : { $votes ->
        [one] { $votes } vote
       *[other] { $votes } votes
    } sur { $expected } (minimum { $needed })
quorum-device-votes = qdevice { $host } : vote pour ce côté
quorum-device-silent = qdevice { $host } : ne vote pas pour ce côté
quorum-device-gone = qdevice { $host } : ne répond pas à ce nœud
quorum-no = non atteint : { $votes ->
        [0] aucun vote
        [one] { $votes } vote
       *[other] { $votes } votes
    } sur { $expected } (minimum { $needed })
quorum-unknown = inconnu
latency = aller-retour de { $time } au plus ({ $names })
detection = { $time } (profil { $profile }), reprise { $delay } plus tard
mesh-summary = { $connected ->
        [0] aucun pair connecté
        [one] { $connected } pair connecté
       *[other] { $connected } pairs connectés
    } sur { $peers }
link-summary = { $name ->
        [mesh] maillage
        [lan] réseau local
       *[other] { $name }
    } { $connected }/{ $peers }
mesh-up = Le maillage est actif.
mesh-down = Le maillage est arrêté.
mesh-about = { $backend }, MTU { $mtu }
mesh-address = { $address }, port UDP { $port }
fencing-off = inactif
fencing-on = actif
fencing-by = actif ({ $provider })

## Ce qui est fait

done-start = Démon démarré.
done-init = Cluster { $cluster } créé ; { $node } en est le premier nœud.
done-join = { $node } a rejoint le cluster { $cluster } (id { $id }, { $ip }) en { $time }.
done-site = { $node } appartient au site { $site }.
done-no-site = { $node } n’appartient à aucun site.
done-witness = { $node } est un témoin : il vote et sert de relais, mais ne porte aucune ressource.
done-no-witness = { $node } peut porter des ressources.
witness-not-set = { $node } est membre du cluster, mais pas encore témoin. Pour qu’il le devienne : sfha node set { $node } --witness
site-not-set = { $node } est membre du cluster, mais son site n’a pas été enregistré.
    Pour réessayer : sfha node set { $node } --site { $site }
done-revoked = Jeton { $id } révoqué.
done-vip-added = VIP { $name } ({ $address }) ajoutée sur tous les nœuds.
done-vip-removed = VIP { $name } supprimée de tous les nœuds.
done-service-added = Service { $name } ({ $unit }) ajouté au cluster.
service-runs = { $name } est actif sur { $node }.
service-runs-unchecked = { $name } est actif sur { $node }. Son contrôle de santé n’a pas encore réussi.
service-runs-degraded = { $name } a démarré sur { $node }, mais { $why }. Pour en voir la cause : sfha service logs { $name }
vip-runs = { $name } est active sur { $node }.
start-partly = { $name } ne tourne qu’en partie sur { $node } : { $why }.
start-fetching-image = { $name } attend une image de conteneur, que sfha tente de récupérer sur un autre nœud ou dans son registre.
start-remedy-logs = Pour en voir la cause : sfha service logs { $name }
start-failed = { $name } figure dans la configuration, mais ne démarre pas : { $why }.
start-remedy-vip = { $problem ->
        [no-interface] Choisissez une adresse d’un réseau des nœuds, ou indiquez l’interface.
        [own-address] Choisissez une adresse qu’aucun nœud n’utilise.
        [duplicate-address] Si sfha doit reprendre cette adresse, libérez-la sur l’autre machine : la VIP démarrera.
       *[other] Consultez le journal avec « sfha logs ».
    } Pour la supprimer : sfha vip remove { $name }
start-remedy-service = { $problem ->
        [no-such-unit] Installez { $unit } sur chaque nœud
        [unit-masked] Démasquez { $unit } sur chaque nœud
       *[other] Corrigez la cause indiquée par « sfha service logs { $name } »
    }, puis : sfha service cleanup { $name }
moving = Bascule en cours : dès que le nouveau nœud est prêt, les services s’arrêtent, puis y redémarrent…
move-waits-for-copy = La copie de { $name } est en retard : le service continue de tourner pendant l’attente, dix minutes au plus. Pour l’arrêter et le déplacer maintenant : sfha standby NŒUD
handing-over = Le nœud ne sera retiré qu’après la bascule de ses services, avec toutes leurs écritures. Pour annuler : sfha unstandby NŒUD
moved-from-failed-disk = { $name } a quitté { $node } comme après une panne : ses dernières écritures peuvent manquer. Au retour de ce disque, { $node } conserve celles qui y sont arrivées : sfha volume list
failover-offline = { $node } est hors ligne. Réessayez à son retour.
failover-node = { $node } est un nœud, pas une VIP ni un service.
failover-node-next = Vers ce nœud : sfha failover --to { $node }. Pour le vider : sfha failover --from { $node }
service-at-boot = systemd ne lance plus { $unit } au démarrage : sfha s’en charge, sur un seul nœud.
service-cut-off = Sur un nœud isolé, { $name } peut être tué, comme lors d’une coupure de courant.
service-cleanup = Une fois { $name } réparé : sfha service cleanup { $name }
remains-processes = Des processus de { $unit } tournent encore sur { $node } : { $processes }.
remains-active = { $unit } est encore active sur { $node }.
remains-stopping = La commande d’arrêt de { $unit } est encore en cours sur { $node }.
remains-command-failed = La commande d’arrêt de { $unit } a échoué sur { $node } : arrêt incertain.
remains-client-killed = { $unit } a été tuée sur { $node } : son conteneur tourne peut-être encore.
remains-agent = L’agent de { $name } n’arrive pas à l’arrêter sur { $node }.
remains-unknown = Impossible de vérifier l’arrêt de { $unit } sur { $node }.
remains-end = Arrêtez ces processus ; sfha redémarrera ensuite { $name }.
remains-wait = sfha redémarrera { $name } dès que cette commande aura réussi.
remains-confirm = Terminez l’arrêt à la main, puis confirmez : sfha service cleanup { $name }
remains-journal = Corrigez la cause indiquée dans le journal de { $node } ; sfha réessaie.
standby-unit-runs = { $unit } est active sur { $nodes }.
standby-unit-behind = En retard, donc en dernier recours pour { $name } : { $nodes }.
standby-unit-failed = { $unit }, l’unité secondaire de { $name }, sur { $node } : { $why }.
waits = { $time ->
        [none] { $name } n’est pas encore en service
       *[other] { $name } démarre{ $node ->
            [none] {""}
           *[other] {" "}sur { $node }
        } dans { $time }
    }
waits-time = démarre dans { $time }
waits-because = { $begin } : { $why }
waits-node = { $node ->
        [none] un nœud perdu l’exécute peut-être encore
       *[other] { $node } l’exécute peut-être encore
    }
waits-fencing = { $node ->
        [none] le nœud perdu doit d’abord être éteint
       *[other] { $node } doit d’abord être éteint
    }
waits-dependency = { $name } doit d’abord être en service
waits-maintenance = rien ne démarre pendant la maintenance
waits-copy = { $nodes ->
        [none] aucune copie n’est connue comme à jour
       *[other] en attente de { $nodes } (aucune autre copie à jour)
    }
waits-copy-ahead = { $node } a des écritures plus récentes et ne peut pas prendre le relais ; attendez qu’un volume les ait envoyées, ou remettez ce nœud en service
waits-floor = les données de { $nodes } sont revenues à un état antérieur : il leur manque des écritures confirmées
waits-record = la majorité des nœuds doit enregistrer sa promotion
waits-intact-disks = après la restauration de { $nodes }, seuls les nœuds absents savent quelle copie est à jour
waits-probe = { $node } vérifie qu’il ne l’exécute pas déjà
waits-agreement = { $node } attend la réponse des autres nœuds
waits-node-record = la majorité des nœuds doit enregistrer le retour de { $node } (si cela dure, vérifiez leurs disques)
waits-provider = l’hébergeur n’a pas encore accepté la bascule
waits-standby-unit = son unité secondaire doit d’abord s’arrêter sur { $node }
waits-promotion = comparaison des copies en cours avant la promotion
waits-failure-expiry = ses échecs sur { $node } doivent d’abord expirer
waits-not-covered = sfha-guard ne le couvre pas sur ce nœud (le fencing réduirait l’attente)
done-service-cleaned = Échecs de { $name } oubliés. Il démarre, sauf arrêt demandé.
done-service-removed = Service { $name } retiré du cluster.
done-rotated = { $node } a changé de clé en { $time }.
done-rotate-step = { $node } : { $step } ({ $time }).
done-standby = { $node } est en veille.
done-standby-here = Ce nœud est en veille.
done-standby-empty = { $node } est en veille et ne détient aucune ressource.
done-standby-left = { $node } est en veille, mais détient encore : { $names }.
done-standby-unsent = { $node } est en veille, mais lui seul a les dernières écritures de : { $names }. Ne l’éteignez pas. Consultez : sfha status
done-standby-maintenance = { $node } est en veille. Ses ressources y restent jusqu’à la fin de la maintenance : { $names }.
done-unstandby = { $node } est de nouveau en service.
done-unstandby-here = Ce nœud est de nouveau en service.
done-maintenance-until = Maintenance activée (fin : { $at }).
done-maintenance-on = Maintenance activée : bascules, démarrages et arrêts suspendus.
done-maintenance-off = Maintenance désactivée.
done-maintained-on = { $name } est en maintenance : ni démarrage, ni arrêt, ni bascule.
done-maintained-off = { $name } n’est plus en maintenance.
done-service-stopped = { $name } est arrêté.
done-service-stopping = Arrêt de { $name } en cours.
done-service-starting = Démarrage de { $name } en cours.
ask-service-stop = Arrêter { $name } et tout ce qui en dépend ?
service-not-stopped = { $name } tourne peut-être encore.
service-not-stopped-next = Détails : sfha status
done-failover = { $count ->
        [0] Aucune ressource à basculer vers { $to }.
        [one] { $count } ressource basculée vers { $to } en { $time } : { $names }.
       *[other] { $count } ressources basculées vers { $to } en { $time } : { $names }.
    }
done-announced = { $count ->
        [0] Aucune VIP active : rien à annoncer.
        [one] { $count } VIP annoncée sur le réseau par son détenteur : { $names }.
       *[other] { $count } VIP annoncées sur le réseau par leurs détenteurs : { $names }.
    }
token-about =
    Jeton { $id }, valable pour un seul nœud{ $ip ->
        [none] .
       *[other] {" "}(adresse { $ip }).
    }
    Expiration : { $expires }.
token-use =
    Sur le nouveau nœud, en root (le jeton sera demandé) :

      sfha join
not-enabled = Attention : échec de « systemctl enable sfha.service ». sfha ne sera pas lancé au prochain démarrage de la machine.

done-node-removed = Nœud { $node } retiré du cluster.
done-left = Ce nœud a quitté son cluster. Ses clés et sa configuration sont effacées.
done-peer-added = Pair { $name } ({ $ip }) ajouté sur tous les nœuds.
mesh-full = Plus aucune adresse libre dans le réseau du maillage ({ $network }).
peer-config-secret = Enregistrez cette configuration sur le pair : sfha ne conserve pas sa clé privée.
peer-config-own-key = Dans cette configuration, remplacez PRIVATE_KEY par la clé privée du pair.
peer-no-qr = Pas de code QR : terminal sans UTF-8, ou configuration trop longue.
peer-qr-size = Le code QR demande un terminal de { $columns } colonnes sur { $lines } lignes.
done-removed = { $name } a été retiré du maillage.
done-peer-removed = Pair { $name } retiré de tous les nœuds.
done-endpoint = Les autres nœuds et les nouveaux jetons utilisent désormais { $endpoint }.
done-bootstrap = { $node } fait maintenant partie du cluster { $cluster }.
done-bootstrap-unchanged = { $node } fait déjà partie du cluster { $cluster }.
bootstrap-waiting = Recherche des autres hôtes…
not-all-ok = Après { $time }, le cluster signale encore :
backup-other-file = { $path } existe déjà, et n’est pas une sauvegarde de ce nœud.
backup-other-file-next = Choisissez un autre nom, ou déplacez ce fichier.
done-hosts-on = Nœuds, VIP et pairs répondent ici au nom NOM.CLUSTER.internal. Les autres nœuds suivent, et un échec est consigné dans leur journal.
done-hosts-off = Les noms du cluster sont retirés de /etc/hosts.
done-secrets = Le secret du cluster et la clé de Corosync sont renouvelés. Les anciens jetons ne sont plus valables.
secrets-away = Hors ligne : { $nodes }. Un membre reçoit les nouveaux secrets à son retour : retirez-le s’il n’est plus sûr.
secrets-left-fencing = Changez vous-même les identifiants de vos dispositifs de fencing.
secrets-left-providers = Changez vous-même les jetons et les clés de vos hébergeurs.
secrets-left-redis = Changez vous-même le mot de passe de Redis (requirepass) : un nœud retiré le connaît encore.
secrets-left-qdevice = Le qdevice accepte encore l’ancien certificat. Recréez son autorité, puis lancez : sfha qdevice setup
node-removed-secrets = S’il a été volé ou compromis, renouvelez ce qu’il connaissait : sfha rotate-secrets
rotate-cuts-off = Ces pairs perdent leur tunnel jusqu’à la mise à jour de leur configuration (sfha mesh peer-config NOM) : { $names }.
peer-hidden-nodes = Derrière un NAT : { $names }. Depuis Internet, le pair ne joint un tel nœud que si son routeur redirige le port UDP. Il joint les VIP du maillage par ce nœud-ci.
ask-rotate = Changer les clés ?
concern-secrets = { $count ->
        [0] Renouvellement des secrets en cours
       *[other] Le renouvellement des secrets attend { $names }
    }
done-mtu = MTU du maillage fixée à { $mtu }.
done-join-profile = La latence atteint { $time }. Le cluster utilise le profil { $profile }.
done-join-slow = La latence atteint { $time } : c’est trop pour le profil { $profile }.
done-join-narrow = Les paquets de plus de { $mtu } octets se perdent dans le maillage. Réparez le chemin, ou lancez : sfha mesh set-mtu { $mtu }
done-auto-remove = Un nœud absent depuis { $time } sera retiré automatiquement du cluster.
done-auto-remove-off = Retrait automatique des nœuds absents désactivé.
done-mesh-up = Maillage rétabli sur ce nœud.
done-mesh-down = Maillage coupé sur ce nœud, jusqu’à « sfha mesh up » ou au prochain démarrage.
not-disabled = Attention : échec de « systemctl disable sfha.service ». sfha sera encore lancé au démarrage de la machine.

## Questions

ask-yes-no = [o/N]
ask-token = Jeton :{" "}
ask-node-remove = Retirer définitivement { $node } du cluster ? S’il est injoignable, éteignez-le d’abord.
ask-leave = Quitter définitivement le cluster ? Les clés et la configuration de ce nœud seront effacées.
ask-leave-force = Quitter le cluster sans l’accord des autres nœuds ? Ils compteront celui-ci jusqu’à « sfha node remove ».
ask-peer-remove = Retirer { $name } du maillage, sur tous les nœuds ? Un nœud du cluster est retiré définitivement.
ask-mesh-down = Couper le maillage de ce nœud ? Il perdra le quorum et ses VIP basculeront.
needs-yes = Confirmation requise, mais aucun terminal où la demander.
needs-yes-next = Pour confirmer : --yes
ask-failover = Basculer ces ressources ?
ask-vip-remove = Supprimer la VIP { $name } de tous les nœuds ? L’adresse cessera de répondre.
ask-service-remove = Retirer le service { $name } du cluster ? Son unité sera arrêtée. Un projet répliqué redémarre ensuite sans sfha.
cancelled = Annulé : rien n’a changé.

## Ce qui ne va pas

error-prefix = Erreur :
connection-lost = Connexion coupée par le démon avant sa réponse. La demande a peut-être abouti.
connection-lost-next = Vérifiez l’état avec « sfha status » et le journal avec « sfha logs ».
failover-interrupted = Le démon a redémarré pendant la bascule, et certaines ressources n’ont pas atteint leur nouveau nœud.
daemon-outdated = Le démon est encore en version { $version }, trop ancienne pour cette commande.
daemon-outdated-next = Lancez « systemctl stop sfha » sur tous les nœuds, mettez-les à jour, puis redémarrez-les.
protocol-mismatch = Versions incompatibles : le démon ({ $version }) utilise le protocole { $theirs }, cette commande le { $ours }.
protocol-mismatch-next = Installez la même version de sfha partout, puis : systemctl restart sfha.service
no-terminal = Le tableau de bord exige un terminal.
no-terminal-next = Sans terminal : sfha status, ou sfha status --json
file-unreadable = Lecture de { $path } impossible : { $cause }.
interrupted-init = Interrompu : la création du cluster n’est pas terminée.
interrupted-init-next = Vérifiez avec « sfha status » avant de recommencer.
interrupted-join = Interrompu : ce nœud n’a pas fini de rejoindre le cluster.
interrupted-join-next = Relancez la même commande ; le jeton reste valable jusqu’à son expiration.
error-malformed = Demande illisible pour le démon.
    .next = sfha et sfhad ont sans doute des versions différentes. Relancez le démon : systemctl restart sfha.service
error-too-long = La demande dépasse { $limit } octets, la limite du démon.
    .bare = La demande est trop longue pour le démon.
error-too-many-connections = Trop de connexions au démon : { $limit } au plus par utilisateur.
    .bare = Trop de connexions au démon pour cet utilisateur.
    .next = Cherchez le programme qui ne ferme pas ses connexions : ss -xp | grep sfhad.sock
error-simulator-busy = Une autre simulation est en cours sur ce nœud.
    .next = Recommencez dans quelques secondes.
error-unknown-method = Demande inconnue du démon : « { $method } ».
    .bare = Demande inconnue du démon.
    .next = Le démon est plus ancien que cette commande : mettez sfha à jour, puis « systemctl restart sfha.service ».
error-invalid-parameter = Valeur refusée pour « { $parameter } »{ $value ->
        [no-value] {""}
       *[other] {" "}({ $value })
    } : { $reason ->
        [no-value] elle est invalide.
        [address] ce n’est pas une adresse IP.
        [alert-url] elle doit commencer par https://, smtp://, smtps://, ou par ntfy+, slack+, telegram+ ou heartbeat+ devant https://. Encodez les caractères spéciaux d’un mot de passe comme dans toute URL.
        [alert-mail] écrivez smtp://UTILISATEUR:MOT_DE_PASSE@HÔTE?to=ADRESSE. Les autres options sont from=ADRESSE, et tls=no en l’absence de mot de passe.
        [alert-ntfy] il manque le sujet, comme dans ntfy+https://ntfy.sh/SUJET.
        [alert-telegram] écrivez telegram+https://api.telegram.org/botJETON/sendMessage?chat_id=ID.
        [drill-nothing] aucune ressource active ne peut passer sur un autre nœud.
        [address-answers] une machine utilise déjà cette adresse. Choisissez-en une libre.
        [interface-nowhere] aucun nœud susceptible de porter la VIP n’a cette interface. Pour les lister : ip link
        [network-nowhere] aucun nœud susceptible de porter la VIP n’est dans ce réseau. Corrigez-la, ou indiquez l’interface.
        [cidr] une adresse et son préfixe sont attendus, comme 10.100.0.1/24.
        [record] un nom DNS est attendu, comme www.example.org.
        [in-mesh] seul le maillage peut router une adresse de son réseau.
        [has-qdevice] retirez d’abord le qdevice (sfha qdevice remove), puis remettez-le en place.
        [host-in-network] l’adresse d’un hôte est attendue, pas celle de son réseau.
        [not-a-host-address] ce n’est pas l’adresse d’un hôte.
        [network-address] c’est l’adresse du réseau ou de diffusion.
        [no-mesh] ce cluster n’a pas de maillage.
        [not-reserved] ce jeton est réservé à une autre adresse.
        [outside-network] cette adresse est hors du réseau du maillage.
        [no-address] aucune adresse de ce nœud ne convient ; indiquez-en une.
        [unknown] détection impossible ; indiquez la valeur.
        [expires] durée trop courte ou trop longue.
        [interface] ce n’est pas un nom d’interface.
        [mesh-interface] une adresse du maillage n’est possible que sur wg-sfha.
        [mtu] la MTU va de 1280 à 9000.
        [mtu-userspace] sans WireGuard dans le noyau, la MTU est limitée à 4000.
        [links] les liens possibles sont « mesh » ou « mesh,lan ».
        [inside-mesh] cette adresse est dans le réseau du maillage.
        [lan-family] les autres nœuds utilisent l’autre famille (IPv4 ou IPv6) sur ce lien.
        [not-local] aucune interface de ce nœud n’a cette adresse.
        [port] un port va de 1 à 65535.
        [profile] les profils sont metal, fast, lan et wan.
        [name] 63 caractères au plus : lettres, chiffres et tirets.
        [missing] elle manque.
        [key] ce n’est pas une clé WireGuard.
        [too-many] le nombre maximal est atteint.
        [auto-remove] une minute au moins est attendue.
        [unit] ce n’est pas le nom d’une unité systemd.
        [same-unit] l’unité et l’unité secondaire doivent être différentes.
        [unit-of-the-cluster] le cluster lui-même dépend de cette unité.
        [local-data] --local-data ne concerne qu’un projet Compose, par exemple compose:/srv/wiki.
        [project-docker] Docker ne répond pas.
        [project-image] image absente { $node ->
            [no-value] de ce nœud
           *[other] de { $node }
        }. Corrigez son nom, ou lancez-y d’abord : docker compose pull; docker compose build
        [project-other-name] le projet a été lancé sous ce nom, que portent ses volumes. Ajoutez à son .env : COMPOSE_PROJECT_NAME={ $value }
        [project-other-files] le projet a été lancé avec d’autres fichiers que ceux par défaut. Ajoutez à son .env : COMPOSE_FILE={ $value }
        [project-other-value] sfha relancerait ce conteneur avec une autre valeur pour cette variable, ou un autre dossier à cet emplacement. Placez les variables de votre shell dans le .env du projet, et remplacez ~ par le chemin complet. Si vous avez modifié les fichiers, relancez d’abord le projet avec votre commande habituelle.
        [project-other-variables] sfha ne lit que le .env du projet. Copiez-y les variables de ce fichier.
        [project-slow] Compose met trop de temps à lire le projet.
        [project-not-started] ce conteneur tourne, mais sfha l’arrêterait sans le redémarrer. S’il appartient à un profil, ajoutez COMPOSE_PROFILES=NOM au .env du projet. Si le projet n’en a plus besoin, arrêtez-le.
        [project-old-compose] à partir de Docker 26, Compose 1 ne peut plus remplacer un conteneur ; le projet ne redémarrerait pas. Installez Compose 2 : paquet docker-compose-v2 (Ubuntu) ou docker-compose-plugin (dépôt de Docker).
        [project-of-manager] le fichier Compose de la pile { $name } n’est pas sur ce serveur, mais dans un gestionnaire tel que Portainer. Enregistrez ce fichier dans un dossier à part, et ses variables dans un .env voisin, avec COMPOSE_PROJECT_NAME={ $name } : sous un autre nom, ses volumes seraient vides. Conservez les chemins complets de ses dossiers. Supprimez ensuite ses conteneurs, mais pas ses volumes, puis démarrez-la depuis le nouveau dossier.
        [project-path] indiquez le chemin absolu du dossier du projet, par exemple compose:/srv/wiki.
        [replicated-unit] écrivez postgresql:15/main (version 15 ou ultérieure) ou redis:default. Un pilote personnalisé exige une unité .service, sans unité secondaire.
        [driver-option] PostgreSQL accepte les options synchronous (true ou false) et port ; Redis, aucune.
        [max-lag] indiquez 0, ou de 1s à 10min.
        [min-copies] elle ne peut pas dépasser le nombre de nœuds du service ; au-delà de 1, la réplication doit être synchrone.
        [async] indiquez des nœuds qui ont une copie, et laissez-en au moins min_copies autres.
        [async-unit] --async ne concerne qu’une base, par exemple postgresql:15/main, ou --replicate.
        [volume-unit] --replicate concerne un projet Compose ou une unité ordinaire. Ce service a déjà ses propres copies.
        [volume-folders] indiquez de 1 à 64 dossiers, par exemple --replicate /var/lib/gitea,/etc/gitea.
        [volume-folder] il faut le chemin absolu d’un dossier existant de l’application, et non du système. Dans un fichier Compose, montez un tel dossier en lecture seule.
        [exclude] indiquez le chemin absolu d’un dossier monté par un projet Compose.
        [exclude-replicated] ce dossier se trouve dans un dossier répliqué. Pour l’exclure, déplacez-le et montez-le depuis son nouvel emplacement.
        [project-resume] le service est retiré, mais Compose n’a pas pu démarrer le projet.
        [project-changed] le service est retiré, mais ses fichiers Compose ont pu changer depuis son démarrage. Relisez-les avant de démarrer le projet.
        [project-key] sfha ne pourrait pas arrêter ce que cette clé démarre. Utilisez plutôt un service Compose, attendu par depends_on.
        [protect-node] un témoin ou un nœud en veille n’exécute aucun projet. Remettez d’abord ce nœud en service.
        [protect-vip] cette VIP n’est pas active, ou ce nœud ne peut pas la porter. L’état du cluster en donne la raison.
        [protect-address] sfha ne trouve aucune adresse libre sur un réseau privé commun aux serveurs. Ajoutez une VIP avec sfha vip add, et désignez-la avec --with.
        [protect-elsewhere] les projets seraient associés à ce service, qui ne tourne pas ici. Démarrez-le, ou basculez-le d’abord : sfha failover { $name } --to { $node }
        [source-standby] le nouveau service doit démarrer sur ce nœud, qui possède ses données, mais le nœud est en veille. Remettez-le d’abord en service : sfha unstandby { $node }
        [group-excluded] le nouveau service doit démarrer sur ce nœud avec { $name }, dont le réglage « only » écarte ce nœud. Ajoutez { $node } à cette liste.
        [group-no-copy] le nouveau service doit démarrer sur ce nœud avec { $name }, dont ce nœud n’a pas de copie à jour. Si { $name } est nouveau lui aussi, ajoutez-le d’abord seul. Attendez cette copie, puis réessayez.
        [group-maintained] le nouveau service doit démarrer sur ce nœud avec { $name }, qui est en maintenance sur un autre nœud. Mettez d’abord fin à cette maintenance.
        [group-no-interface] le nouveau service doit démarrer sur ce nœud avec la VIP { $name }, pour laquelle ce nœud n’a pas d’interface. Corrigez la VIP, ou créez l’interface.
        [group-not-ready] le nouveau service doit démarrer sur ce nœud avec { $name }, qui ne peut pas y tourner pour l’instant. L’état du cluster en donne la raison. Corrigez d’abord ce problème.
        [protect-whole] le service docker comprend déjà tous les projets. Pour répliquer un autre dossier, utilisez --include.
        [include] --include ne vaut que pour le service docker. Pour qu’il remplace les services de vos projets, ajoutez --whole.
        [include-folder] sfha ne réplique ni un dossier système, ni un partage, ni un dossier qui est ou contient un montage. Indiquez un de ses sous-dossiers.
        [docker-volume] Docker ne bascule qu’avec ses données. Lancez : sfha protect
        [docker-beside-project] un cluster ne peut pas avoir pour services à la fois Docker et un projet isolé, car Docker ne tournerait que sur un nœud. « sfha protect --whole » regroupe les projets dans le service docker, et « sfha service remove docker » restitue Docker.
        [docker-release] tous les nœuds doivent être en ligne et exécuter cette version de sfha. Démarrez ce nœud, ou mettez-le à jour.
        [docker-missing] Docker n’y est pas installé, ou son fichier /etc/docker/daemon.json est illisible. Le snap n’est pas pris en charge.
        [docker-rootless] un Docker rootless y tourne ({ $name }), et sfha ne peut pas basculer ses conteneurs. Lancez-les dans le Docker du système, puis arrêtez le Docker rootless.
        [docker-elsewhere] ce projet ou ses fichiers sont sur un autre nœud, alors que seul le Docker de celui-ci continuerait de tourner. Basculez-le d’abord : sfha failover { $name } --to { $node }
        [docker-root-mount] { $name } est un point de montage, qu’aucun volume ne peut remplacer. Arrêtez Docker, déplacez ses fichiers dans un sous-dossier, puis indiquez celui-ci dans /etc/docker/daemon.json (data-root) ou /etc/containerd/config.toml (root).
        [docker-swarm] son Docker appartient à un Swarm, qui ne peut pas changer de nœud. Quittez-le d’abord : docker swarm leave
        [docker-driver] sfha ne peut pas répliquer les images du pilote de stockage { $name }. Utilisez overlay2, ou protégez les projets un par un : sfha protect --each
        [docker-root-option] son dossier est défini par une option de dockerd. Indiquez-le plutôt dans /etc/docker/daemon.json : "data-root": "{ $name }"
        [docker-root] Docker doit garder ses données dans le même dossier sur tous les nœuds. Sur celui-ci, écrivez "data-root": "{ $name }" dans /etc/docker/daemon.json, puis redémarrez Docker.
        [docker-busy] des conteneurs y tournent, alors que Docker ne tournerait plus que sur un nœud : { $name }. Arrêtez-les, ou protégez les projets un par un : sfha protect --each
        [docker-holder] Docker tourne sur { $node }. Tapez la commande sur ce nœud.
        [protect-folder] un projet ne peut pas être répliqué depuis un dossier système, ni depuis un dossier qui contient un montage. Placez-le dans un dossier à lui.
        [protect-room] c’est la place qu’exigent tous les volumes réunis dans /var/lib/sfha-volumes, et { $node } en a moins. Libérez-y de la place, excluez des dossiers (--exclude), ou réduisez la taille de chaque volume (--size, 512M au minimum).
        [protect-large] ce dossier contient { $size }, et { $node } manque de place pour lui dans /var/lib/sfha-volumes. Libérez-y de la place, ou excluez le dossier (--exclude). Pour n’exclure que ses gros fichiers, sortez-les d’abord du dossier du projet.
        [protect-size] ce dossier contient { $size }, trop pour un volume de cette taille. Augmentez ou retirez --size, ou excluez le dossier (--exclude).
        [volume-nested] ce dossier, ou un dossier parent, est déjà répliqué. Pour l’utiliser, associez ce service (--with) à celui qui le réplique.
        [volume-dropped] un dossier ne peut pas quitter son volume. Retirez le service, puis ajoutez-le de nouveau.
        [volume-size] indiquez une taille (--size) de 512M à 16T, qui dépasse d’au moins un quart celle des données.
        [volume-shrinks] un volume ne peut pas rétrécir. Indiquez sa taille totale, au moins celle qu’affiche : sfha volume list
        [volume-releasing] un nœud a encore le volume du service retiré. Attendez-le, ou retirez ce nœud. Voir : sfha status
        [volume-in-use] arrêtez d’abord le service.
        [no-volume] aucun service de ce nom n’a de volume. Un dossier partagé appartient à un service distinct. Pour lister les volumes : sfha volume list
        [no-snapshot] aucun nœud n’a cet instantané. Pour les lister : sfha volume list
        [snapshot-elsewhere] le nœud qui exécute le service, ou l’a exécuté en dernier, ne l’a pas. Déplacez d’abord le service vers le nœud qui l’a : sfha failover SERVICE --to NŒUD
        [snapshot-image] l’instantané a besoin d’une version de cette image qu’aucun nœud en ligne ne possède. Chargez cette version ou choisissez un autre instantané. Pour restaurer les fichiers malgré tout, arrêtez d’abord le service.
        [not-kept] indiquez un instantané qui commence par kept- ; les autres expirent d’eux-mêmes. Pour les lister : sfha volume list
        [source] « replicas.source » doit désigner le nœud qui détient les données, et « only » doit l’inclure.
        [source-is-old] { $name } tournait en dernier sur { $node }, dont les données sont peut-être plus récentes. Indiquez ce nœud. Pour partir d’autres données, lancez « sfha service add » là où elles sont.
        [not-replicated] indiquez un seul service répliqué. Pour les lister : sfha service list
        [no-primary] ce service n’a pas de primaire. Pour en voir la raison : sfha status
        [replicas-changed] un service ne peut ni gagner ni perdre ses « replicas » ; répliqué, il garde son nom, son unité et son pilote. Retirez d’abord le service.
        [replicated-critical] une base répliquée bascule toujours en cas d’échec.
        [all-witnesses] il faut au moins un nœud capable de porter des ressources.
        [only-witnesses] un témoin ne porte aucune ressource. Indiquez un autre nœud.
        [witness-needed] les réglages de { $name } exigent ce nœud. Modifiez d’abord only, async ou min_copies.
        [witness-primary] ce nœud a les données les plus récentes de { $name }. Basculez d’abord ce service : sfha failover { $name }
        [last-copy] un service répliqué n’aurait plus de copie à jour. Attendez-en une autre, ou utilisez : sfha failover SERVICE --to NŒUD --accept-loss
        [needs-consent] lancez « sfha service add » sur le nœud qui détient les données ; la commande détaille les remplacements.
        [project] son fichier Compose est absent ou contient une erreur. Pour la voir, lancez dans ce dossier : docker compose config (Debian 12 : docker-compose config)
        [no-compose] Compose est absent de ce nœud. Installez-le ; Docker installé par snap n’est pas pris en charge.
        [without-agent] seuls les agents OCF ont des paramètres, comme ocf:heartbeat:Filesystem.
        [agent-parameter] aucun agent ne peut avoir ce paramètre, ou sa valeur est trop longue.
        [unknown-resource] aucune VIP ni aucun service ne porte ce nom.
        [unknown-node] aucun nœud ne porte ce nom.
        [unknown-site] aucun nœud n’appartient à ce site.
        [unknown-service] aucun service ne porte ce nom.
        [unknown-check] aucun contrôle de santé ne porte ce nom.
        [check-target] indiquez une URL sans mot de passe, comme http://127.0.0.1:8080/health, ou tcp:127.0.0.1:5432.
        [check-monitor] le service d’un agent OCF a toujours un contrôle. Vous pouvez en changer la cible.
        [check-critical] seul un contrôle du nœud entier peut être critique. Réglez plutôt le service.
        [check-name] un autre contrôle de santé porte ce nom. Renommez-le ou supprimez-le d’abord.
        [replicate-later] ce service n’est pas répliqué. Retirez-le (ses fichiers restent), puis ajoutez-le avec --replicate sur le nœud qui a les données.
        [volume-elsewhere] le service démarrerait avec ce dossier vide, alors que { $node } y a des fichiers. Répliquez-le depuis { $node }, ou déplacez ces fichiers.
        [volume-unknown] ce dossier est vide, et { $node }, qui y a peut-être des fichiers, est absent. Attendez son retour, ou écartez-le des nœuds autorisés (--only).
        [volume-left-over] { $node } a encore un volume d’un ancien cluster. Récupérez-y d’abord ses fichiers : systemctl stop sfha && sfhad hand-back && systemctl start sfha
        [volume-absent] ce dossier doit exister sur { $node }, d’où les fichiers sont copiés.
        [volume-holder] ajoutez le dossier depuis { $node }, qui détient les données du service.
        [provider-address] un fournisseur achemine cette VIP. Ajoutez une VIP à la nouvelle adresse, puis supprimez celle-ci.
        [route-family] les routes de la VIP sont de l’autre famille d’adresses. Modifiez l’ensemble dans config.yml.
        [unknown-interface] aucune VIP ne nomme cette interface (clés interface et track).
        [gateway] ce n’est pas l’adresse d’une passerelle.
        [shared-address] une autre VIP a la même adresse. Supprimez cette VIP, puis ajoutez-la sur sa nouvelle interface.
        [on-off] « on » ou « off » est attendu.
        [event] aucun événement ne porte ce nom.
        [order-circle] ordre circulaire : aucune de ces ressources ne pourrait démarrer la première.
        [colocation-circle] colocalisation circulaire : aucune de ces ressources ne choisirait le nœud.
        [apart-together] ces deux ressources seraient à la fois ensemble et séparées.
        [too-few] un groupe compte au moins deux ressources.
        [range] une valeur de { $least } à { $most } est attendue.
       *[other] { $reason }.
    }
    .bare = Valeur refusée.
error-not-permitted = { $user ->
        [no-value] Droits insuffisants.
       *[other] Droits insuffisants pour l’utilisateur { $user }.
    }
    .next = { $kind ->
        [socket] Pour consulter le cluster, le groupe sfha suffit : sudo adduser { $user } sfha, puis reconnectez-vous.
       *[other] Recommencez en root, par exemple avec sudo.
    }
error-no-daemon = Le démon sfhad ne répond pas sur { $socket }.
    .bare = Le démon sfhad est arrêté, ou en cours d’arrêt.
    .next = Si ce nœud a un cluster : systemctl start sfha.service. Sinon : sfha init ou sfha join.
error-timed-out = Délai dépassé : { $what ->
        [membership] ce nœud n’est pas devenu membre d’un cluster avec quorum
        [start] le démon n’a pas fini de démarrer
        [leave] ce nœud n’a pas encore quitté le cluster
        [mesh-api] le nœud contacté n’a pas répondu
        [key] le maillage n’est pas passé à la nouvelle clé
        [greeting] le démon n’a pas répondu
        [subscribe] le démon ne répond plus
        [inspect] le journal, Docker ou systemd n’a pas répondu
        [simulate] la simulation n’a pas abouti
       *[other] « { $what } » n’a pas abouti
    }{ $seconds ->
        [no-value] .
       *[other] {" "}en { $seconds } s.
    }
    .bare = Délai dépassé.
    .next = Consultez le journal avec « sfha logs », puis recommencez.
error-internal = Échec de « { $what } » : { $cause }.
    .bare = Erreur interne du démon.
    .next = Consultez le journal : sfha logs
error-not-configured = Ce nœud n’appartient à aucun cluster.
    .next = Créez-en un avec « sfha init », ou rejoignez-en un avec « sfha join ».
error-removed = Ce nœud, { $node }, a été retiré du cluster { $cluster }.
    .bare = Ce nœud a été retiré de son cluster.
    .next = Pour y revenir, avec un jeton de « sfha mesh token » : sfha join
error-leaving = Ce nœud quitte son cluster.
    .next = Réessayez dans quelques secondes.
error-already-configured = Ce nœud appartient déjà au cluster { $cluster }, sous le nom { $node }.
    .bare = Ce nœud appartient déjà à un cluster, ou est en train d’en rejoindre un.
    .next = Un nœud n’appartient qu’à un cluster ; « sfha status » affiche celui-ci.
error-no-quorum = Pas de quorum : { $votes ->
        [0] aucun vote présent
        [one] { $votes } vote présent
       *[other] { $votes } votes présents
    } (minimum { $needed }).
    .bare = Pas de quorum.
    .next = { $kind ->
        [join] Un nouveau nœud compte avant de démarrer, et il manque { $nodes }. Démarrez-le, ou retirez-le d’abord : sfha node remove NŒUD
        [joining] { $nodes } n’a pas fini de rejoindre le cluster. Relancez son sfha join, ou retirez-le : sfha node remove NŒUD
        [own-endpoint] Si les autres ont perdu ce nœud, lancez sur chacun d’eux : sfha mesh set-endpoint { $endpoint } --node { $name }
        [endpoint] Ce nœud a appelé { $name } sur { $endpoint }. Vérifiez cette adresse (sfha mesh status), puis lancez la même commande sur les autres nœuds.
       *[other] Démarrez les nœuds absents (« sfha nodes » les liste). S’ils sont perdus pour de bon : sfha backup F, puis sfha restore F --alone
    }
error-synchronising = Synchronisation du cluster en cours.
    .next = Recommencez dans quelques secondes.
error-maintenance = { $name ->
        [no-value] Cluster en maintenance : bascules suspendues.
       *[other] { $name } est en maintenance.
    }
    .next = { $name ->
        [no-value] Pour la désactiver : sfha maintenance off
       *[other] Pour la désactiver : sfha maintenance off { $name }
    }
error-config-changed = La configuration a changé entre-temps{ $revision ->
        [no-value] {""}
       *[other] {" "}(révision { $revision })
    }.
    .next = Relisez-la, puis recommencez.
error-already-so = { $what ->
        [in-sync] Cette copie est déjà à jour.
        [is-primary] Ce nœud est le primaire. Basculez d’abord le service : sfha failover SERVICE
        [stopped] L’arrêt de ce service est déjà demandé.
        [started] Aucun opérateur n’a arrêté ce service. Après un échec, utilisez : sfha service cleanup
        [not-running] Ce service ne tourne pas. Pour en voir la raison : sfha status
        [maintenance] La maintenance est déjà dans cet état.
        [standby] Ce nœud est déjà dans cet état.
        [failover] { $name ->
            [no-value] Toutes ces ressources y sont déjà.
           *[other] Toutes ces ressources sont déjà sur { $name }.
        }
        [nothing-held] { $name ->
            [no-value] Aucun nœud ne détient de ressource.
           *[other] { $name } ne détient pas ces ressources.
        }
        [member] Ce nœud est déjà membre du cluster.
        [auto-remove] Ce délai de retrait est déjà en vigueur.
        [mtu] Le maillage a déjà cette MTU.
        [site] Le site de ce nœud est déjà celui-ci.
        [mesh-up] Le maillage de ce nœud n’est pas coupé.
        [mesh-down] Le maillage de ce nœud est déjà coupé.
        [expired] Ce jeton a déjà expiré.
        [prepared] La nouvelle clé est déjà annoncée à tous les nœuds.
        [committed] Ce nœud utilise déjà sa nouvelle clé.
        [cleaned-up] Aucune ancienne clé à supprimer.
        [rotating] Un changement de clé est déjà en cours sur ce nœud.
        [no-value] C’est déjà le cas.
       *[other] C’est déjà le cas : { $what }.
    }
error-not-found = { $kind ->
        [node] Aucun nœud ne s’appelle « { $name } ».
        [alert] Aucun destinataire des alertes ne s’appelle « { $name } ».
        [alerts] Les alertes n’ont aucun destinataire.
        [mesh] Ce cluster n’a pas de maillage.
        [stonith] Le fencing n’est pas actif dans ce cluster.
        [qdevice] Ce cluster n’a pas de qdevice.
        [vip] Aucune VIP ne s’appelle « { $name } ».
        [peer] Aucun pair ne s’appelle « { $name } ».
        [token] Aucun jeton n’a l’identifiant « { $name } ».
        [service] Aucun service ne s’appelle « { $name } ».
        [interface] Aucune interface ne s’appelle « { $name } ».
       *[other] « { $name } » est introuvable.
    }
    .bare = Ce nom est introuvable.
    .next = { $kind ->
        [node] « sfha nodes » liste les nœuds.
        [stonith] Pour le mettre en place : sfha stonith setup
        [qdevice] Pour en mettre un en place : sfha qdevice setup HÔTE
        [alert] « sfha alert list » liste les destinataires.
        [vip] « sfha vip list » liste les VIP.
        [peer] « sfha mesh status » liste les pairs.
        [token] « sfha mesh tokens » liste les jetons.
        [interface] « ip link » liste les interfaces de ce nœud.
       *[other] « sfha status » affiche les ressources du cluster.
    }
error-needs-three-nodes = La réplication de { $name } exige trois nœuds : la majorité des disques doit enregistrer les copies à jour, et un qdevice ne stocke rien.
    .bare = Un service répliqué exige trois nœuds : la majorité des disques doit enregistrer les copies à jour, et un qdevice ne stocke rien.
    .next = Ajoutez un troisième nœud (sfha mesh token). En tant que témoin, il n’a pas besoin de copie.
error-disk-restored = Après la restauration de { $nodes }, les nœuds absents ont peut-être un état plus récent.
    .bare = Après une restauration, les nœuds absents ont peut-être un état plus récent.
    .next = Démarrez-les. S’ils ne peuvent pas revenir : sfha failover SERVICE --to NŒUD --accept-loss
error-not-in-sync = { $resource } n’a pas basculé : { $what ->
        [replay] le rejeu de l’autre copie est en retard
        [record] trop peu de disques pour enregistrer la promotion
       *[other] il peut manquer des écritures à l’autre copie
    }.
    .bare = Le service n’a pas basculé : il peut manquer des écritures à l’autre copie.
    .next = Réessayez quand cette copie sera à jour ; celles de « replicas.async » ne le sont jamais. Pour voir ce qui lui manque : sfha service list
error-not-replicable = Prise en charge de { $name } impossible sur ce nœud : { $problem }.
    .bare = Prise en charge de la base impossible sur ce nœud.
    .next = Rien n’a été modifié. Le serveur doit tourner sur ce nœud.
error-operation-running = Une autre opération est en cours sur { $name }.
    .bare = Une autre opération est en cours sur ce service.
    .next = Pour la suivre : sfha status
error-volume-failed = Volume sur { $node }{ $path ->
        [no-value] {""}
       *[other] {" "}({ $path })
    } : { $problem }.
    .bare = Un nœud ne peut pas utiliser le volume.
    .next = Corrigez cela sur ce nœud, puis réessayez.{ $what ->
        [copy] {" "}Un nouveau service peut aussi écarter ce nœud des nœuds autorisés (--only).
       *[other] {""}
    }
error-project-name-taken = Le projet de { $path } s’appelle aussi « { $name } » : Compose remplacerait ses conteneurs.
    .bare = Un autre projet porte le même nom : Compose remplacerait ses conteneurs.
    .next = Donnez un autre COMPOSE_PROJECT_NAME dans le fichier .env du nouveau projet. Ses volumes changeront aussi de nom.
error-unit-missing = L’unité de { $name } est absente ou masquée sur { $node }.
    .bare = L’unité de ce service est absente ou masquée sur le nœud voulu.
error-already-exists = { $kind ->
        [node] Un nœud s’appelle déjà « { $name } »
        [vip] La VIP « { $name } » existe déjà
        [peer] Un pair s’appelle déjà « { $name } »
        [key] La clé de « { $name } » est déjà utilisée
        [address] Cette adresse est déjà utilisée
        [unit] Cette unité appartient déjà à un autre service
       *[other] « { $name } » est déjà utilisé
    }{ $by ->
        [no-value] {""}
       *[other] {" "}({ $by })
    }.
    .bare = Ce nom ou cette adresse est déjà utilisé.
    .next = Choisissez un autre nom ou une autre adresse.
error-still-needed = Des services sont associés à { $name } : { $by }.
    .bare = Des services lui sont associés.
    .next = Retirez-les d’abord, ou supprimez leur clé « with » dans config.yml : sfha reload
error-no-candidate = { $resource ->
        [no-value] { $name ->
            [no-value] Aucun nœud de reprise disponible.
           *[other] { $what ->
                [fencing] Aucun autre nœud ne peut assurer le fencing de { $name }.
               *[other] { $name } ne peut pas prendre le relais.
            }
        }
       *[other] { $what ->
            [copy] { $name } ne peut pas reprendre { $resource }, même avec perte : ce nœud ou sa copie n’est pas disponible. Rien n’a été modifié.
            [only] Le réglage « only » de { $resource } interdit cette bascule.
            [lost] { $resource } ne peut pas basculer pour l’instant : son nœud est perdu, et aucun autre n’a encore pris le relais.
           *[other] Échec du démarrage de { $resource } sur { $name }.
        }
    }
    .bare = Aucun nœud de reprise disponible.
    .next = Pour voir ce qui manque à chaque nœud : sfha status
error-stop-failed = Échec de l’arrêt de { $name } sur { $node } : il ne démarre sur aucun autre nœud.
    .bare = Échec de l’arrêt d’un service : il ne démarre sur aucun autre nœud.
    .next = Pour voir ce qui tourne encore et le remède : sfha status
error-kept-apart = { $name } doit rester séparé de { $by }, qui est sur { $node }.
    .bare = Une ressource dont il doit rester séparé est sur ce nœud.
    .next = Choisissez un autre nœud, ou basculez d’abord l’autre ressource.
error-not-served = La VIP { $name } n’est active sur aucun nœud.
    .bare = Cette VIP n’est active sur aucun nœud.
    .next = Pour en voir la raison : sfha vip list, sfha history
error-nodes-away = Nœuds absents : { $nodes }. Ils ne recevraient pas la nouvelle clé et seraient coupés du maillage.
    .bare = Des nœuds sont absents et ne recevraient pas la nouvelle clé.
    .next = Attendez leur retour, ou retirez-les du cluster : sfha nodes
error-wrong-step = Étape à faire d’abord pour { $node } : { $wanted }.
    .bare = Une autre étape est à faire d’abord.
    .next = sfha mesh rotate-keys --{ $wanted } ; sans option, toutes les étapes restantes.
error-would-lose-quorum = Sans { $name }, le quorum serait perdu : { $votes ->
        [0] aucun vote restant
        [one] { $votes } vote restant
       *[other] { $votes } votes restants
    } (minimum { $needed }).
    .bare = Le quorum serait perdu.
    .next = Démarrez d’abord les nœuds absents (« sfha nodes » les liste).
error-last-node = { $name } est le seul nœud de son cluster.
    .bare = C’est le seul nœud de son cluster.
    .next = Pour effacer le cluster, sur ce nœud : sfha leave
error-node-outdated = { $name } utilise sfha { $program }, trop ancien pour ce cluster.
    .bare = Cette version de sfha est trop ancienne pour ce cluster.
    .next = Lancez « systemctl stop sfha » sur ce nœud, mettez-le à jour, puis redémarrez-le.
error-daemon-missing = Corosync tourne sur { $name }, mais pas le démon sfhad : ce nœud continuerait seul.
    .bare = Corosync tourne sur ce nœud, mais pas le démon sfhad : il continuerait seul.
    .next = Sur ce nœud : « systemctl start sfha » ou « systemctl stop corosync » ; puis réessayez.
error-not-handed-over = { $name } n’a pas été retiré : { $reason ->
        [cancelled] il est sorti de veille, ce qui annule le retrait
        [offline] il est passé hors ligne avant la bascule de ses services
        [maintenance] { $resource } est en maintenance et ne peut pas basculer
        [stop-failed] l’arrêt de { $resource } a échoué
        [stopped] { $resource } est arrêté, et ses données les plus récentes peuvent être sur ce nœud
        [copies-behind] les autres copies de { $resource } n’ont pas ses dernières écritures
       *[timed-out] { $resource } n’a pas basculé en neuf minutes
    }.
    .bare = Le nœud n’a pas été retiré : ses services n’ont pas basculé avec toutes leurs écritures.
    .next = { $reason ->
        [cancelled] Pour voir où tournent ses services : sfha status
        [offline] Remettez d’abord ce nœud en ligne : il peut avoir des écritures qu’aucun autre n’a reçues.
        [maintenance] Terminez la maintenance, puis réessayez.
        [stop-failed] Pour voir ce qui reste du service : sfha status
        [stopped] Démarrez le service sans que { $name } soit en veille, puis réessayez : sfha service start { $resource }
        [copies-behind] Réessayez quand une copie aura rattrapé son retard. Pour voir les copies : sfha service list
       *[timed-out] Pour voir ce que le service attend : sfha status
    }
error-mesh-down = Le maillage de ce nœud a été coupé par « sfha mesh down ».
    .next = Pour le rétablir : sfha mesh up
error-corosync-missing = Corosync n’est pas installé ({ $program } est introuvable).
    .bare = Corosync n’est pas installé.
    .next = { PACKAGE_MANAGER() } install corosync
error-corosync-failed = Corosync n’a pas démarré ou s’est arrêté : { $cause }.
    .bare = Corosync n’a pas démarré ou s’est arrêté.
    .next = Consultez « journalctl -u corosync », puis recommencez.
error-foreign-corosync-conf = { $path } existe déjà et n’est pas géré par sfha.
    .bare = Un corosync.conf existe déjà et n’est pas géré par sfha.
    .next = S’il ne sert plus, recommencez avec --force : une copie en sera gardée.
error-proxmox-host = Cette machine est un hôte Proxmox VE : { $path } existe, et son cluster a besoin de Corosync.
    .bare = Cette machine est un hôte Proxmox VE, dont le cluster a besoin de Corosync.
    .next = Utilisez sfha dans ses machines virtuelles ou ses conteneurs.
error-device-program-missing = corosync-qdevice n’est pas installé sur ce nœud ({ $program } est introuvable).
    .bare = corosync-qdevice n’est pas installé sur ce nœud.
    .next = Sur chaque nœud : { PACKAGE_MANAGER() } install corosync-qdevice
error-device-certificate = { $reason ->
        [authority] Le certificat n’est pas signé par le qdevice dont l’autorité est dans le même fichier.
        [request] Le certificat ne correspond pas à la demande de ce nœud.
        [no-request] Ce nœud n’a pas demandé de certificat.
       *[other] Le fichier ne contient pas les deux certificats affichés par le script.
    }
    .next = Relancez sur la machine du qdevice le script affiché par « sfha qdevice setup ».
error-foreign-interface = L’interface { $interface } existe déjà et n’est pas gérée par sfha.
    .bare = L’interface du maillage existe déjà et n’est pas gérée par sfha.
    .next = Si elle ne sert plus : ip link delete { $interface }
error-port-busy = Le port UDP { $port } est déjà utilisé{ $by ->
        [no-value] {""}
       *[other] {" "}par { $by }
    }.
    .bare = Le port UDP est déjà utilisé.
    .next = Libérez-le, ou choisissez-en un autre avec --port.
error-network-overlap = Le réseau { $network } du maillage recouvre { $with }, présent sur { $interface }.
    .bare = Le réseau du maillage recouvre un réseau de ce nœud.
    .next = { $kind ->
        [join] Le cluster utilise déjà ce réseau : donnez-en un autre à cette interface, ou supprimez la route.
       *[other] Choisissez un autre réseau privé avec --ip.
    }
error-no-wireguard = Création de l’interface WireGuard impossible, même en espace utilisateur : { $cause }.
    .bare = Création de l’interface WireGuard impossible, même en espace utilisateur.
    .next = Chargez le module wireguard, ou donnez accès à /dev/net/tun avec CAP_NET_ADMIN. Dans un conteneur, cela se règle sur l’hôte.
error-token-damaged = Jeton illisible : { $reason ->
        [prefix] il ne commence pas par sfha-join://.
        [encoding] il est tronqué ou altéré.
        [json] son contenu est altéré.
        [checksum] sa somme de contrôle est fausse.
        [channel] il a été modifié, ou provient de sfha 0.1.0.
        [field] le champ { $field } manque ou est invalide.
       *[other] il est altéré.
    }
    .bare = Jeton illisible.
    .next = { $reason ->
        [channel] Si le cluster est en 0.1.0, mettez-le à jour. Créez un autre jeton : sfha mesh token
       *[other] Recopiez-le en entier, sur une seule ligne. Pour en créer un autre : sfha mesh token
    }
error-secret-damaged = Ce n’est pas un secret complet pour sfha bootstrap.
    .next = Recopiez-le, ou créez-en un autre pour tous les hôtes : sfha secret new
error-secret-expired = Ce secret a expiré ({ $expired }).
    .bare = Ce secret a expiré.
    .next = Vérifiez l’heure de cet hôte, ou créez un autre secret pour tous les hôtes : sfha secret new
error-hosts-missing = { $kind ->
        [member] Ces hôtes n’ont pas rejoint le cluster : { $names }.
        [unlisted] Aucun message n’est arrivé pour cet hôte : il manque à la liste, ou son port est bloqué.
        [not-admitted] Tous les hôtes ont répondu, mais { $names } n’a pas créé le cluster.
       *[other] Pas de réponse de : { $names }.
    }{ $other ->
        [no-value] {""}
       *[other] {" "}Le secret ou les options diffèrent sur : { $other }.
    }
    .bare = Certains hôtes n’ont pas répondu.
    .next = Lancez la même commande sur chaque hôte de --hosts, membres compris, avec le port UDP { $port } ouvert. Si cette machine a été réinstallée, retirez d’abord son ancien nœud depuis un membre : sfha node remove NŒUD
error-secrets-pending = Le renouvellement des secrets attend { $nodes }.
    .bare = Le renouvellement des secrets n’est pas terminé.
    .next = Il se poursuit de lui-même. Pour savoir ce qui retarde un nœud, lancez-y : sfha logs
error-known-host = Le cluster a déjà un nœud de même adresse ou de même nom : { $name }.
    .bare = Le cluster a déjà un nœud de même adresse ou de même nom.
    .next = Si cette machine a été réinstallée, restaurez sa sauvegarde, ou lancez sur un membre : sfha node remove { $name }, puis relancez cette commande sur ce membre et ici. Sinon, choisissez un autre --name.
error-token-expired = Ce jeton a expiré ({ $expired }).
    .bare = Ce jeton a expiré.
    .next = Vérifiez l’heure des deux machines, ou créez un autre jeton sur un nœud du cluster : sfha mesh token
error-token-used = Ce jeton a déjà été utilisé{ $node ->
        [no-value] {""}
       *[other] {" "}par le nœud { $node }
    }.
    .next = Un jeton est valable pour un seul nœud. Créez-en un autre avec « sfha mesh token ».
error-token-unknown = Jeton inconnu du cluster : révoqué, ou trop ancien.
    .next = Créez-en un autre avec « sfha mesh token » sur un nœud du cluster.
error-token-foreign = Ce jeton a été signé par un autre cluster.
    .next = Vérifiez son origine, ou créez-en un autre avec « sfha mesh token ».
# Commands that allow sfha's ports in the tunnel. The quick start has the same.
error-unreachable = { $kind ->
        [daemon] sfha ne répond pas sur { $name }.
        [database] Le port { $port } (TCP) de la base est bloqué vers { $nodes }. Rien n’a été modifié.
        [in-tunnel] Le tunnel vers { $name } fonctionne, mais son port { $port } (TCP) ne répond pas.
        [other-program] Un autre programme utilise le port { $port } (TCP) de { $name }.
        [qdevice] { $name } ne répond pas sur le port { $port } (TCP). Le qdevice actuel est conservé.
        [lan] Pas de réponse de { $endpoint } en { $seconds } s.
       *[other] Pas de réponse de { $endpoint } par le tunnel en { $seconds } s.
    }
    .bare = Pas de réponse de l’autre nœud.
    .next = { $kind ->
        [daemon] Vérifiez que ce nœud est en ligne : sfha nodes
        [database] Sur { $nodes }, lancez : sfha firewall open --database-port { $port }
        [in-tunnel] Sur { $name }, vérifiez que sfha tourne, et ouvrez ses ports : sfha firewall open
        [other-program] Arrêtez ce programme. Pour le trouver, sur { $name } : sfha doctor
        [qdevice] Vérifiez l’adresse, le port, et que corosync-qnetd y est démarré.
        [lan] Vérifiez que l’autre nœud est en marche et que ce port TCP est ouvert (pare-feu).
        [private] Vérifiez que l’autre nœud est en marche, que ce port UDP est ouvert et que le jeton n’a pas servi. Si cette adresse privée est hors de portée de ce nœud, créez un jeton pour l’adresse publique de celui-ci : sfha mesh token --endpoint HÔTE
       *[other] Vérifiez que l’autre nœud est en marche et que ce port UDP est ouvert (pare-feu, redirection NAT). Un jeton déjà utilisé ou révoqué reste lui aussi sans réponse.
    }
error-no-address-left = Aucune adresse libre dans { $network }.
    .bare = Aucune adresse libre dans le réseau du maillage.
    .next = Révoquez un jeton inutilisé pour libérer son adresse. Pour les lister : sfha mesh tokens
error-firewall-failed = Échec de « { $program } » : { $cause }
    .bare = Une commande du pare-feu a échoué.
    .next = Pour voir ce qui reste bloqué : sfha firewall
error-no-lan-address = Ce cluster a un lien Corosync sur le réseau local, où ce nœud n’a pas d’adresse.
    .next = Indiquez-la avec --lan-ip.
error-too-many-nodes = { $open ->
        [no-value] Limite du cluster atteinte : { $limit } nœuds.
        [one] Limite du cluster atteinte : { $nodes } nœuds sur { $limit }, et { $open } jeton qui réserve la place restante ({ $invites }).
       *[other] Limite du cluster atteinte : { $nodes } nœuds sur { $limit }, et { $open } jetons qui réservent les places restantes ({ $invites }).
    }
    .bare = Le cluster a atteint sa limite de nœuds.
    .next = { $open ->
        [no-value] Retirez d’abord un nœud : sfha node remove NŒUD
       *[other] Révoquez un jeton inutilisé : sfha mesh revoke ID
    }
error-node-online = { $name } est membre du cluster en ce moment.
    .bare = Ce nœud est membre du cluster en ce moment.
    .next = Pour basculer ses ressources : « sfha failover » ou « sfha standby ».
error-not-fenced = { $name } est absent, et son extinction n’est pas confirmée.
    .bare = Le nœud est absent, et son extinction n’est pas confirmée.
    .next = Éteignez-le d’abord : sfha stonith fence { $name } ; ou confirmez que vous l’avez constaté éteint : sfha stonith confirm { $name }
error-fence-unconfirmed = Extinction de { $name } non confirmée.
    .bare = Extinction du nœud non confirmée.
    .next = Vérifiez que la configuration désigne la bonne machine. Si vous l’avez éteinte à la main : sfha stonith confirm { $name }
error-fence-unproven = { $reason ->
        [status-url] Sans status_url, rien ne prouve l’extinction. Ajoutez-la, ou « answer_is_proof: true ».
        [no-status] { $driver } n’indique pas si un nœud est éteint. Choisissez un autre agent.
        [answer] La réponse de status_url ne signifie ni allumé ni éteint. Ajoutez status_path ou off_values.
        [exit-status] { $driver } ne joint pas son dispositif, mais se termine comme pour un nœud éteint.
       *[running] { $driver } indique comme éteint ce nœud, qui fonctionne.
    }
    .bare = Le dispositif de fencing ne peut pas prouver l’extinction d’un nœud.
    .next = Vérifiez la section « stonith » de config.yml : les ressources d’un nœud perdu ne seraient pas reprises.
error-fence-unreachable = { $endpoint } ne répond pas (fencing par { $driver }) : { $cause }.
    .bare = Le dispositif de fencing ne répond pas.
    .next = Vérifiez l’adresse et le réseau, puis : sfha stonith test
error-fence-denied = Accès refusé par { $driver } (HTTP { $status }).
    .bare = Accès refusé par le dispositif de fencing.
    .next = Vérifiez le jeton et ses droits (liste dans docs/fr/fencing.md).
error-fence-certificate = { $reason ->
        [issuer] Certificat de { $endpoint } : autorité inconnue ({ $driver }). Empreinte SHA-256 : { $fingerprint }.
        [name] Certificat de { $endpoint } : émis pour un autre nom ({ $driver }). Empreinte SHA-256 : { $fingerprint }.
        [expired] Certificat de { $endpoint } : expiré ({ $driver }). Empreinte SHA-256 : { $fingerprint }.
       *[other] Certificat de { $endpoint } : empreinte inattendue ({ $driver }). Attendue : { $expected }. Reçue : { $fingerprint }.
    }
    .bare = Certificat inattendu du dispositif de fencing.
    .next = Comparez cette empreinte sur la machine elle-même, puis inscrivez-la dans config.yml.
error-fence-target = Machine inconnue de { $driver } pour { $name } : { $value }.
    .bare = Ce nœud est inconnu du dispositif de fencing.
    .next = Vérifiez stonith.nodes dans config.yml, et les droits du jeton sur cette machine.
error-fence-failed = Échec de { $driver } : { $cause }.
    .bare = Échec du dispositif de fencing.
error-agent-missing = { $program } n’est pas installé.
    .bare = Cet agent n’est pas installé.
    .next = { PACKAGE_MANAGER() } install { $package ->
        [no-value] fence-agents
       *[other] { $package }
    }
error-agent-parameter = { $reason ->
        [missing] Paramètre « { $parameter } » manquant pour { $program }.
        [value] Valeur invalide du paramètre « { $parameter } » pour { $program }.
        [reserved] Le paramètre « { $parameter } » de { $program } est fixé par sfha.
       *[unknown] Paramètre « { $parameter } » inconnu de { $program }.
    }
    .bare = Paramètre invalide pour l’agent.
    .next = Pour lister les paramètres : { $manual ->
        [no-value] { $program } -o metadata
       *[other] man { $manual }
    }
error-watchdog-unusable = Watchdog { $path } inutilisable : { $cause }.
    .bare = Watchdog inutilisable.
    .next = Un seul programme peut l’ouvrir : vérifiez « wdctl » et RuntimeWatchdogSec dans systemd.
reason-not-utf8 = mauvais encodage (Latin-1, Windows-1252 ou UTF-16 ?) ; enregistrez le fichier en UTF-8
reason-too-large = fichier trop volumineux
reason-bad-name = la ligne doit commencer par un nom, sans espaces ni guillemets
error-file-invalid = Erreur dans { $path }{ $line ->
        [no-value] {""}
       *[other] {" "}(ligne { $line }{ $column ->
            [no-value] {""}
           *[other] , colonne { $column }
        })
    } : { $reason }.
    .bare = Un fichier de sfha est invalide.
    .next = Corrigez le fichier, puis recommencez ; il n’a pas été modifié.{ $backup ->
        [no-value] {""}
       *[other] {" "}Dernière version valide : { $backup }
    }
error-file-mode = { $path } est lisible par d’autres utilisateurs (mode { $mode } au lieu de { $wanted }).
    .bare = Un fichier secret est lisible par d’autres utilisateurs.
    .next = chmod { $wanted } { $path }
error-file-write = { $node ->
        [no-value] Écriture de { $path } impossible : { $cause }.
       *[other] Le nœud { $node } n’a pas pu écrire l’état du cluster.
    }
    .bare = Écriture d’un fichier impossible.
    .next = Vérifiez la place libre et les droits sur ce système de fichiers.
error-unknown = Refus du démon, code inconnu : { $code }.
    .next = Mettez sfha à jour, ou consultez le journal : sfha logs

## Aide

about = sfha, haute disponibilité simple : maillage WireGuard, quorum Corosync, adresses flottantes.
after-help = Sans commande : tableau de bord sur un terminal, « sfha status » ailleurs.
heading-usage = Utilisation :
heading-commands = Commandes{" "}
heading-arguments = Arguments{" "}
heading-options = Options{" "}
heading-global = Options communes{" "}
heading-watch = Observer le cluster{" "}
heading-form = Former un cluster{" "}
heading-protect = Protéger une application{" "}
heading-operate = Exploiter{" "}
heading-prepare = Anticiper les pannes{" "}
heading-configure = Configurer par fichier{" "}
heading-diagnose = Diagnostiquer{" "}
heading-other = Autres commandes{" "}
heading-example = Exemple{" "}
heading-examples = Exemples{" "}
value-command = COMMANDE
value-name = NOM
value-names = NOMS
value-node = NŒUD
value-path = CHEMIN
value-folders = DOSSIERS
value-size = TAILLE
value-program = PROGRAMME
value-snapshot = INSTANTANÉ
value-endpoint = HÔTE[:PORT]
value-duration = DURÉE
value-token = JETON
value-bytes = OCTETS
value-args = ARGS
value-text = TEXTE
value-unit = UNITÉ
value-target = CIBLE
value-nodes = NŒUD[,NŒUD…]
cmd-status = Afficher l’état du cluster vu de ce nœud
cmd-dashboard = Ouvrir le tableau de bord
cmd-nodes = Afficher les nœuds
cmd-resources = Afficher les VIP et les services
cmd-health = Afficher les contrôles de santé
cmd-init = Créer un cluster avec ce nœud
cmd-join = Rejoindre un cluster avec un jeton
cmd-mesh = Gérer le maillage WireGuard et ses jetons
cmd-mesh-status = Afficher l’interface et les pairs
cmd-mesh-token = Créer un jeton pour ajouter un nœud
cmd-mesh-tokens = Lister les jetons
cmd-mesh-revoke = Révoquer un jeton
cmd-mesh-rotate-keys = Changer les clés WireGuard, sans arrêter le cluster
cmd-mesh-add-peer = Ajouter un pair hors cluster
cmd-mesh-remove-peer = Retirer un pair ou un nœud
cmd-mesh-set-mtu = Changer la MTU du maillage sur tous les nœuds
cmd-mesh-auto-remove = Retirer automatiquement les nœuds absents
cmd-mesh-up = Rétablir le maillage de ce nœud
cmd-mesh-down = Couper le maillage et Corosync sur ce nœud
cmd-node = Gérer les nœuds du cluster
cmd-node-set = Définir le site d’un nœud, ou en faire un témoin
cmd-node-remove = Retirer définitivement un nœud du cluster
cmd-leave = Quitter définitivement le cluster
cmd-secret = Secrets pour sfha bootstrap
cmd-secret-new = Afficher un nouveau secret
cmd-protect = Rendre hautement disponibles les conteneurs de ce serveur
cmd-bootstrap = Former ou rejoindre un cluster, même commande sur chaque hôte
cmd-apply = Aligner la configuration du cluster sur un fichier
cmd-rotate-secrets = Renouveler le secret du cluster et la clé de Corosync
cmd-mesh-hosts = Inscrire les noms des nœuds et des VIP dans /etc/hosts
cmd-mesh-peer-config = Réafficher la configuration WireGuard d’un pair
cmd-mesh-set-endpoint = Changer l’adresse où les autres joignent un nœud
cmd-reload = Appliquer au cluster le config.yml de ce nœud
cmd-vip = Gérer les adresses flottantes (VIP)
cmd-vip-list = Lister les VIP
cmd-vip-add = Ajouter une VIP
cmd-vip-set = Modifier les réglages ou le contrôle de santé d’une VIP
cmd-vip-remove = Supprimer une VIP
cmd-vip-announce = Annoncer de nouveau des VIP sur le réseau
cmd-qdevice = Gérer le qdevice, un vote extérieur au cluster
cmd-qdevice-status = Afficher si le qdevice vote
cmd-qdevice-setup = Mettre en place le qdevice, ou changer sa machine
cmd-qdevice-remove = Retirer le qdevice
arg-qdevice-host = Machine avec corosync-qnetd ; sans elle, afficher le script à y lancer
arg-qdevice-port = Port TCP de corosync-qnetd (par défaut : 5403)
arg-qdevice-user = Utilisateur pour ssh ; autre que root : avec sudo (par défaut : root)
arg-qdevice-ssh = Programme à utiliser au lieu de ssh
arg-qdevice-certificate = Sortie du script lancé là-bas, au lieu de ssh (- : entrée standard)
value-host = HÔTE
qdevice-none = Aucun qdevice.
qdevice-script =
    Lancez ce script en root sur la machine avec corosync-qnetd.
    Enregistrez les deux certificats affichés dans un fichier sur ce nœud, puis ici :
    sfha qdevice setup HÔTE --certificate FICHIER
qdevice-not-signed = Aucun certificat reçu de { $host } : échec de ssh ou de la signature.
qdevice-not-signed-next = Sans ssh : « sfha qdevice setup » affiche un script à lancer sur cette machine.
qdevice-needs-key = La console exige une clé SSH et un hôte déjà connu. Avec un mot de passe : sfha qdevice setup { $host }
qdevice-silent-next = Le réglage est enregistré. Pour suivre : sfha qdevice status
ask-qdevice-remove = Retirer le qdevice ? Si la liaison entre deux nœuds est coupée, les deux garderont les VIP.
done-qdevice = Le qdevice { $host } vote.
done-qdevice-odd = Avec un nombre impair de nœuds, il n’apporte rien.
done-qdevice-profile = Vu sa latence, le cluster utilise désormais le profil { $name }.
done-qdevice-removed = Qdevice retiré de tous les nœuds.
cmd-service = Gérer les services : unités, projets Compose, bases de données
cmd-service-list = Lister les services
cmd-service-add = Ajouter un service au cluster
cmd-service-set = Modifier les réglages ou le contrôle de santé d’un service
cmd-service-logs = Afficher le journal d’un service, quel que soit son nœud
cmd-service-remove = Retirer un service du cluster
cmd-service-stop = Arrêter un service jusqu’à nouvel ordre
cmd-service-start = Démarrer un service arrêté
cmd-service-restart = Redémarrer un service sur son nœud
cmd-service-rebuild = Remplacer les données d’un nœud par celles du primaire
cmd-service-cleanup = Oublier les échecs d’un service et le redémarrer
cmd-volume = Fichiers répliqués des applications
cmd-volume-list = Afficher l’espace, les copies et les instantanés
cmd-volume-grow = Agrandir un volume à chaud
cmd-volume-restore = Ramener une application à un instantané
cmd-volume-run = Lancer un programme de sauvegarde sur un instantané des fichiers
cmd-volume-forget = Supprimer un instantané conservé
cmd-standby = Mettre un nœud en veille : ses ressources basculent
cmd-unstandby = Remettre un nœud en service
cmd-failover = Basculer les ressources d’un nœud vers les autres
cmd-maintenance = Activer ou désactiver la maintenance
cmd-history = Afficher l’historique
cmd-events = Suivre les événements en direct
cmd-describe = Traduire en phrases des événements JSON (entrée std)
cmd-logs = Afficher le journal du démon
cmd-run = Lancer le démon au premier plan
cmd-completions = Générer un script de complétion pour un shell
cmd-version = Afficher la version
cmd-help = Afficher l’aide générale ou celle d’une commande
arg-json = Afficher le résultat en JSON
arg-lang = Langue [défaut : SFHA_LANG, puis la locale, sinon fr]
arg-socket = Socket du démon [défaut : { $path }]
arg-yes = Ne pas demander de confirmation
arg-verbose = Écrire les détails techniques sur la sortie d’erreur
arg-help = Afficher cette aide
arg-version = Afficher la version
arg-demo = Cluster fictif, sans démon ; large : seize nœuds
arg-on-off = on : activer ; off : désactiver
arg-node = Nœud [défaut : celui-ci]
arg-announce-names = VIP à annoncer [défaut : toutes les VIP actives]
arg-failover-names = VIP et services, avec leurs dépendances [défaut : tous]
arg-maintenance-until = Fin automatique : à { $time }, ou dans { $duration }
arg-maintenance-for = Fin automatique après cette durée, comme { $example }
arg-maintenance-resource = Seulement pour cette VIP ou ce service
arg-from = Nœud à vider [défaut : le leader]
arg-to = Nœud de reprise [défaut : le mieux placé]
arg-name = Nom de ce nœud [défaut : le nom d’hôte]
arg-cluster = Nom du cluster
arg-mesh = Relier les nœuds par un maillage WireGuard
arg-init-ip = Adresse de ce nœud dans le maillage, avec préfixe
arg-port = Port UDP de WireGuard [défaut : 51820]
arg-init-endpoint = Endpoint de ce nœud [défaut : détecté]
arg-join-endpoint = Endpoint de ce nœud [défaut : vu par le cluster]
arg-mtu = MTU de wg-sfha [défaut : selon le réseau, 1420 au plus]
arg-links = Liens Corosync ; lan : le réseau local [défaut : mesh]
arg-init-lan-ip = Adresse de ce nœud sur le lien lan [défaut : détectée]
arg-join-lan-ip = Adresse de ce nœud sur le lien lan [défaut : détectée]
arg-profile = Profil de détection [défaut : selon la distance]
arg-force = Remplacer un corosync.conf existant (copie gardée)
arg-token = Jeton ; « - » ou absent : lu sur l’entrée standard
arg-token-file = Fichier qui contient le jeton
arg-timeout = Délai total [défaut : 60s]
arg-expires = Durée de validité, ou heure de fin [défaut : 1h]
arg-token-ip = Adresse du futur nœud [défaut : la première libre]
arg-token-endpoint = Adresse publique du futur nœud, que les membres appellent alors [défaut : il les appelle]
arg-token-id = Identifiant du jeton
arg-rotate-prepare = Créer la clé et l’annoncer à tous les nœuds, sans plus
arg-rotate-commit = Passer à la clé annoncée, sans plus
arg-rotate-cleanup = Supprimer l’ancienne clé, sans plus
arg-rotate-all = Changer la clé de tous les nœuds, l’un après l’autre
arg-node-set = Nœud à modifier
arg-site = Site du nœud, par exemple son centre de données
arg-witness = Le nœud ne fait que voter, sans porter de ressource
arg-bootstrap-witness = Hôte qui rejoint le cluster comme témoin
arg-no-site = Retirer le nœud de son site
arg-node-remove = Nœud à retirer
arg-node-remove-force = Ne pas attendre la bascule de ses services ; leurs dernières écritures peuvent être perdues
arg-leave-force = Quitter sans l’accord des autres nœuds
arg-peer-name = Nom du pair
arg-peer-ip = Adresse dans le maillage [défaut : une adresse libre]
arg-peer-key = Clé publique du pair [défaut : créer ses clés]
arg-peer-endpoint = Endpoint du pair [défaut : connexion initiée par lui]
arg-set-mtu = Nouvelle MTU, de 1280 à 9000
arg-auto-remove = Durée d’absence, comme 7d, ou off
arg-vip = Nom de la VIP
arg-vip-address = Adresse ; avec --via dns, un nom DNS
arg-vip-interface = Interface [défaut : selon le réseau de l’adresse]
arg-service = Nom du service
arg-service-unit = Unité, compose:…, postgresql:…, redis:… ou ocf:…
arg-service-standby-unit = Unité des autres nœuds, par exemple un réplica
arg-service-prefer = Nœuds préférés, par ordre de préférence
arg-only = Seuls nœuds autorisés
arg-service-with = Le démarrer après ceux-ci, sur leur nœud
arg-service-critical = Le basculer s’il échoue [à l’ajout : yes]
arg-service-restarts = Redémarrages sur place avant la bascule [à l’ajout : 2]
arg-rebuild-node = Nœud dont les données sont mises de côté
arg-all-copies = Redémarrer une à une toutes les copies d’une base
arg-accept-loss = Promouvoir une copie qui n’est pas à jour
arg-service-start-timeout = Délai maximal de démarrage [à l’ajout : 30s]
arg-service-stop-timeout = Délai maximal d’arrêt, avant SIGKILL [à l’ajout : 20s]
arg-service-parameter = Paramètre de l’agent ou du pilote, non secret
arg-service-cut-off-timeout = Délai avant SIGKILL sur un nœud isolé [à l’ajout : 1500ms]
arg-protect-folders = Dossiers des projets qui deviennent chacun un service [par défaut : Docker lui-même est protégé]
arg-protect-each = Créer un service par projet qui tourne ici ; implicite si le cluster a déjà de tels services
arg-protect-whole = Remplacer les services des projets par le service docker
arg-protect-include = Dossiers que le service docker réplique quelle que soit leur taille
arg-protect-with = VIP à laquelle les associer [par défaut : proposée dans le plan]
arg-protect-size = Taille fixe de chaque volume [par défaut : il suit ses données]
arg-exclude = Dossiers qui restent propres à chaque nœud, sans réplication
arg-service-local-data = Compose : accepter des données propres à chaque nœud
arg-service-replicate = Répliquer ces dossiers ; Compose : aussi tous ceux du projet
arg-service-max-lag = Retard maximal d’une copie qui prend le relais (défaut : 2min)
arg-size = Taille du volume, par exemple 20G
arg-volume-program = Le programme et ses arguments
arg-snapshot = Instantané, tel que le nomme sfha volume list
arg-service-async = Bases : copies que les commits n’attendent jamais
arg-check = Contrôle de santé : une URL, ou tcp:HÔTE:PORT
arg-no-check = Supprimer son contrôle de santé
arg-set-address = Nouvelle adresse
arg-set-interface = Nouvelle interface
arg-set-max-lag = Retard maximal d’une copie pour une reprise
arg-set-replicate = Dossiers à ajouter au volume [défaut : ceux du projet]
arg-log-lines = Nombre de lignes récentes [défaut : 200]
arg-log-node = Nœud [défaut : son détenteur, ou le dernier en date]
arg-wait = Attendre au plus cette durée que tout aille bien
arg-mixed-versions = Pendant une mise à jour : les versions peuvent différer
arg-apply-file = Fichier des sections partagées ; - pour l’entrée standard
arg-mesh-hosts = Sur tous les nœuds
arg-peer-config = Nom du pair
arg-set-endpoint = Adresse ou nom, et port UDP s’il diffère de celui du maillage
arg-secret-expires = Durée de validité, ou heure de fin [défaut : 24h]
arg-secret-file = Fichier issu de sfha secret new ; - pour l’entrée standard
arg-hosts = Adresses ou noms de tous les hôtes, celui-ci compris
arg-bootstrap-mesh = Réseau du maillage [défaut : 10.100.0.0/24]
arg-bootstrap-timeout = Durée d’attente des autres hôtes [défaut : 5m]
arg-exit-code = Superviser : code 0 OK, 1 alerte, 2 critique, 3 inconnu
arg-history-limit = Nombre maximal d’événements [défaut : { $count }]
arg-since = Début : moment ou durée, par exemple { $example }
arg-history-resource = VIP, service, contrôle ou lien à afficher
arg-history-node = Nœud à afficher
value-since = MOMENT
value-not-since = moment ou durée attendu, par exemple { $example }
arg-follow = Suivre les nouvelles lignes
arg-run-args = Arguments de sfhad
arg-shell = bash, zsh, fish, elvish ou powershell
arg-help-command = Commande à expliquer
value-not-cidr = adresse et préfixe attendus, comme { $example }
value-not-pair = attendu : un nom et une valeur, comme device=/dev/vg/data
value-not-ip = adresse IP attendue, comme { $example }
value-not-port = port attendu, de 1 à 65535
value-not-mtu = MTU attendue, de 1280 à 9000
value-not-until = durée ou heure attendue, comme { $duration } ou { $time }
value-not-duration = durée d’au moins une seconde attendue, comme 90s, 1h ou 2j
value-not-timeout = durée attendue, comme 500ms, 90s ou 5min
value-not-size = il faut une taille avec son unité, par exemple 800M ou 20G
value-not-auto-remove = durée d’au moins une minute attendue, comme { $example }, ou off
usage-unknown-command = Commande inconnue : « { $name } ».
usage-unknown-argument = Argument inconnu ici : « { $name } ».
usage-missing = Argument manquant : { $names }.
usage-missing-command = Commande manquante.
usage-no-value = Valeur manquante pour { $name }.
usage-bad-value = Valeur « { $value } » invalide pour { $name }.
usage-invalid = Valeur « { $value } » invalide pour { $name } : { $reason }.
usage-twice = { $name } est donné plusieurs fois.
usage-conflict = { $name } et { $other } sont incompatibles.
usage-no-equals = Signe « = » attendu entre { $name } et sa valeur.
usage-too-many = Valeur en trop pour { $name } : « { $value } ».
usage-count = Nombre de valeurs incorrect pour { $name }.
usage-utf8 = Un argument n’est pas du texte UTF-8.
usage-other = Ligne de commande invalide.
usage-suggestion = Vouliez-vous dire { $text } ?
usage-values = Valeurs possibles : { $values }
usage-usage = Utilisation : { $usage }
demo-refused = Commande indisponible en démonstration : rien n’a été fait.
demo-needs-machine = Cette action exige une vraie machine : la démonstration ne l’exécute pas.
demo-refused-next = « sfha --demo » ouvre la console sur un cluster fictif, où tout peut être essayé.
usage-help = « sfha help » liste les commandes disponibles.

## Tableau de bord

view-overview = Cluster
view-logs = Journal
view-help = Aide
stale-stopped = Démon arrêté, données d’il y a { $age }. Touche w : le démarrer.
stale = Données d’il y a { $age }. Nouvel essai toutes les deux secondes.
head-maintenance = MAINTENANCE
key-concerns = alertes
concerns-title = Alertes
no-concerns = Tout va bien.
link-demo = démonstration
link-connecting = connexion…
link-up = en direct
link-none = non connecté
link-new = nouveau serveur
link-read-only = lecture seule
link-lost = connexion perdue depuis { $age }
seen-from = vu de { $node }
head-quorum = quorum
head-votes = { $votes }/{ $expected } (min. { $needed })
head-leader = leader
head-detection-value = délai de détection { $time } ({ $profile })
outlook-cut-off = Ce nœud est isolé : regardez l’état du cluster sur un autre nœud.
outlook-act = Intervention requise. Hors service : { $names }.
outlook-wait = Reprise automatique en cours : { $names }.
outlook-check = Toutes les ressources sont actives, mais un contrôle de santé échoue.
outlook-degraded = En marche, mais sans fonctionner correctement : { $names }.
outlook-single-point = Tout est en service, mais certains nœuds sont sans remplaçant.
outlook-last = Tout est en service, mais une panne de plus arrêterait tout.
outlook-later = Tout est en service : la réparation peut attendre.
incident-title = Incident
incident-since = depuis { $age }
incident-cause = Cause, { $time } : { $text }
incident-target = reprise par { $node }
incident-on = sur { $nodes }
incident-more = { $count ->
        [one] + { $count } autre alerte (touche a)
       *[other] + { $count } autres alertes (touche a)
    }
incident-and = {" ; "}
incident-fencing = fencing : { $phase }
incident-well = En service : { $places }
incident-place = { $names } sur { $node }
incident-counts = { $vips } VIP et { $services ->
        [one] { $services } service
       *[other] { $services } services
    }, sur { $nodes ->
        [one] { $nodes } nœud
       *[other] { $nodes } nœuds
    }
section-readiness = Nœuds prêts
section-placement = Ressources actives, par nœud
more-concerns = { $count ->
        [one] + { $count } autre
       *[other] + { $count } autres
    }
section-nodes = Nœuds { $online }/{ $count }
section-vips = VIP { $active }/{ $count }
section-services = Services { $count }
section-mesh = Maillage { $connected }/{ $count }
section-logs = Journal du démon
col-name = NOM
problem-no-interface = aucune interface utilisable
not-ready = Reprise de { $names } impossible sur { $nodes } : { $why }.
not-ready-data = Une reprise de { $names } par { $nodes } se ferait sans { $data }.
not-ready-absent = Démarrage complet de { $names } impossible sur { $nodes } : { $why }.
not-ready-remedy = { $reason ->
        [no-docker] Installez-y Docker, ou démarrez-le : systemctl restart docker
        [no-project] { $name ->
            [no-value] Installez-y Compose ; sfha le détecte en une minute.
           *[other] Dans ce dossier, lancez : docker compose config (Debian 12 : docker-compose config)
        }
        [no-image] Avec --replicate, sfha la copie depuis le nœud actif. Sinon, copiez-la si elle est construite, ou téléchargez-la : docker pull { $name }
        [slow-compose] Vérifiez la charge de ce nœud et ses disques.
        [other-project] Mettez les mêmes fichiers Compose et .env sur tous les nœuds. S’ils sont nouveaux, redémarrez le service.
        [other-image] Mettez la même image sur tous les nœuds. Si elle est nouvelle, redémarrez le service.
        [no-room] Libérez de la place sur le disque de Docker ; voir : docker system df
        [no-network] sfha le crée dès que le projet tourne. S’il manque toujours, libérez son sous-réseau sur ce nœud, et arrêtez les conteneurs qui utilisent un réseau de ce nom.
        [no-volume] Créez-le sur ce nœud, avec les mêmes options : docker volume create { $name }
        [no-path] Copiez-le sur ce nœud.
        [no-data] Montez-le sur ce nœud, ou copiez-y ses fichiers. S’il s’agit d’un dossier qui peut rester vide, créez-y le fichier { $name }/.sfha-accept.
        [volume-elsewhere] Le projet attend cet autre nœud. Pour répliquer ses données, lancez « sfha service set { $service } --replicate ». Si chaque nœud doit avoir ses propres données, utilisez plutôt --local-data.
        [old-compose] Installez Compose 2 sur ce nœud : paquet docker-compose-v2 (Ubuntu) ou docker-compose-plugin (dépôt de Docker).
        [too-few-processors] Réduisez « cpus » ou « cpuset » dans le fichier Compose, puis redémarrez le service.
        [no-runtime] Installez-le sur ce nœud, et déclarez-le dans /etc/docker/daemon.json.
        [no-gpu] Installez un GPU sur ce nœud, avec son pilote et ses outils pour conteneurs.
        [no-device] Branchez-le sur ce nœud, ou retirez-le des réglages du conteneur.
        [no-address] Publiez le port sur la VIP, ou sans adresse, puis recréez le conteneur.
        [old-docker] Mettez-y Docker à jour : une version plus ancienne risque de ne pas lire les données.
        [other-docker-setting] Ajoutez-y ce réglage, dans /etc/docker/daemon.json ou /etc/containerd/config.toml. S’il vaut null, supprimez-le.
        [other-docker-root] Docker y a un autre data-root, avec d’autres fichiers dans un volume du même nom. Déplacez ces fichiers.
        [name-taken] Donnez un autre COMPOSE_PROJECT_NAME dans le fichier .env de l’un des deux.
        [local-data] Répliquez ces données (--replicate, ou replicas.folders), ou placez-les sur un stockage partagé. Si chaque nœud doit avoir les siennes, passez --exclude ou --local-data à sfha service set.
        [not-in-sync] Si le retard persiste, consultez son journal sur ce nœud.
        [replay-late] Si cela dure, cherchez sur ce nœud une requête longue ou un rejeu suspendu.
        [other-settings] Alignez-les sur tous les nœuds (PostgreSQL : pg_hba.conf, pg_ident.conf ; volume : les UID), puis rechargez.
        [too-few-nodes] Il faut trois nœuds, et plus de copies à jour que min_copies.
        [check-pending] Détails : sfha health
        [no-interface] { $service ->
            [docker] Un réseau macvlan ou ipvlan de Docker repose sur elle. Donnez à ce nœud une interface de ce nom.
           *[other] Vérifiez l’interface et son adresse, ou modifiez « interface » dans config.yml.
        }
        [no-link] Vérifiez le câble et le port du commutateur.
        [no-gateway] Vérifiez le réseau entre le nœud et sa passerelle.
        [check-failed] Détails : sfha health
        [provider] Détails : sfha doctor
        [no-unit] Installez-la ou démasquez-la.
        [standby-unit] Lisez son journal sur place : journalctl -u { $name }
        [disk] Libérez de la place, ou réparez le disque.
        [no-guard] Démarrez-le sur place : systemctl restart sfha-guard
        [not-recorded] Réparez les disques que signale sfha status.
       *[other] { $name ->
            [no-value] Lisez le journal sur place : sfha logs
           *[other] Corrigez la cause, puis lancez : sfha service cleanup { $name }
        }
    }
remedy-symlink = Sur ce nœud, déplacez ce qui porte déjà ce nom, puis lancez : { $command }
lacks-interface = pas d’interface { $name }
lacks-provider = appels à l’hébergeur en échec
lacks-unit = unité { $name } absente ou masquée
lacks-standby-unit = unité secondaire { $name } en échec
lacks-success = échec récent
lacks-disk = disque plein ou défaillant
lacks-guard = sfha-guard arrêté
lacks-record = son retour n’est pas enregistré
lacks-copy = copie non à jour
lacks-replay = rejeu en retard
lacks-sync = copie asynchrone
lacks-settings = règles d’accès différentes de celles du primaire
lacks-nodes = il resterait trop peu de nœuds ou de copies
lacks-permission = absent de « only »
lacks-docker = Docker sans réponse
lacks-project = pas de projet Compose valide dans { $name }
lacks-image = image { $name } absente
lacks-slow-compose = Compose met trop de temps à lire { $name }
lacks-other-project = { $name } diffère du projet en service
lacks-other-image = l’image { $name } diffère de celle en service
lacks-room = pas de place pour l’image { $name }
lacks-network = réseau Docker { $name } absent
lacks-volume = volume Docker { $name } absent
lacks-path = { $name } absent
lacks-files = { $name } est vide ou n’est pas monté
lacks-own-volume = les données du volume Docker { $name } sont sur un autre nœud
lacks-new-compose = Compose 1 ne fonctionne plus à partir de Docker 26
lacks-processors = un conteneur exige { $name } processeurs
lacks-runtime = runtime { $name } inconnu de Docker
lacks-gpu = aucun GPU pour le conteneur { $name }
lacks-device = périphérique { $name } absent
lacks-address = un port est publié sur { $name }, qui n’est pas son adresse
lacks-new-docker = Docker est antérieur à la version { $name }
lacks-docker-setting = Docker n’a pas le réglage { $name }
lacks-other-docker-root = Docker n’utilise pas { $name }
lacks-name = le projet de { $name } porte le même nom
lacks-data = une reprise se ferait sans { $name }
lacks-link = pas de lien sur { $name }
lacks-gateway = passerelle { $name } sans réponse
lacks-check = contrôle { $name } en échec
lacks-result = contrôle { $name } encore sans résultat
lacks-recovering = lien ou passerelle de retour, pas encore stable
problem-address-refused = adresse refusée
problem-own-address = déjà une adresse fixe du nœud
problem-netlink = erreur netlink
problem-duplicate-address = conflit d’adresse
problem-start-failed = échec du démarrage
problem-start-timed-out = démarrage trop long
problem-no-such-unit = unité introuvable
problem-unit-masked = unité masquée
problem-stop-failed = échec de l’arrêt
problem-unit-failed = unité en échec
problem-apart = à séparer de { $names }
problem-unhealthy = contrôle de santé en échec
problem-not-recorded = trop peu de nœuds peuvent enregistrer son démarrage ; vérifiez leurs démons et leurs disques
problem-standby-unit-runs = impossible d’y arrêter son unité secondaire
problem-writes-wait = écritures bloquées, une copie manque
problem-disk-failed = le disque de ses données est bloqué ou en panne
problem-invalid-setting = réglage absent ou invalide dans config.yml
problem-internal = erreur interne (sfha logs)
problem-fence-unconfirmed = extinction non confirmée
problem-fence-unreachable = le dispositif ne répond pas
problem-fence-denied = accès refusé par le dispositif
problem-fence-target = machine inconnue du dispositif
problem-fence-failed = erreur du dispositif
problem-agent-missing = agent non installé
col-holds = RESSOURCES
col-problem = PROBLÈME
col-rx-rate = REÇU/S
col-tx-rate = ÉMIS/S
col-traffic = TRAFIC
graph-rx = Reçu, { $whose }
graph-tx = Émis, { $whose }
graph-rx-short = Reçu
graph-tx-short = Émis
graph-all = tout le maillage
graph-past = -{ $minutes } min
graph-now = maintenant
waiting = En attente de l’état du cluster…
retrying = Nouvel essai toutes les deux secondes ; q pour quitter.
no-logs = Aucune ligne.
logs-following = suivi
details-node = Nœud { $name }
details-vip = VIP { $name }
details-service = Service { $name }
details-peer = Pair { $name }
details-gone = Cet élément n’existe plus.
yes = oui
no = non
ago = il y a { $age }
traffic = { $total }, { $rate }
pair-state = État
pair-site = Site
pair-role = Rôle
pair-id = Id Corosync
pair-address = Adresse
pair-member = Membre
pair-daemon = Démon
pair-standby = En veille
pair-holds = Ressources
pair-interface = Interface
pair-holder = Nœud
pair-problem = Problème
pair-waits = Attente
pair-unit = Unité
pair-standby-unit = Unité secondaire
pair-health = Santé
pair-failures = Échecs
pair-handshake = Handshake
pair-endpoint = Endpoint
pair-path = Chemin
pair-rtt = Latence
pair-loss = Perte
pair-mesh-address = Adresse
pair-keepalive = Keepalive
pair-rx = Reçu
pair-tx = Émis
pair-key = Clé
notice-no-link = Pas de connexion au démon.
notice-already-standby = { $node } est déjà en veille.
notice-not-standby = { $node } n’est pas en veille.
notice-rotate-away = Changer les clés exige tous les nœuds. Absents : { $nodes }.
help-keys = TOUCHES
help-marks = SYMBOLES
help-good = normal
help-warn = état voulu, ou reprise en cours
help-bad = panne ; en rouge, intervenez
key-up = monter
key-down = descendre
key-open = détails
key-standby = veille
key-standby-node = nœud en veille
key-unstandby = remettre en service
key-maintenance = maintenance
key-page-up = dix lignes plus haut
key-page-down = dix lignes plus bas
key-first = début
key-last = fin
key-next-view = vue suivante
key-overview = cluster
key-logs = journal
key-help = aide
key-back = retour
key-redraw = redessiner
key-suspend = suspendre
key-quit = quitter
key-confirm = confirmer
key-cancel = annuler
key-close = fermer
key-name-up = Haut
key-name-down = Bas
key-name-enter = Entrée
key-name-esc = Échap
key-name-page-up = Pg.préc
key-name-page-down = Pg.suiv
key-name-home = Début
key-name-end = Fin

## Le fichier de configuration

config-valid = { $path } est valide{ $warnings ->
        [0] .
        [one] , avec { $warnings } avertissement.
       *[other] , avec { $warnings } avertissements.
    }
config-invalid = { $path } : { $count ->
        [one] { $count } erreur.
       *[other] { $count } erreurs.
    }
finding-head-error = erreur : { $message }
finding-head-warning = avertissement : { $message }
reload-nothing = Rien à changer : le cluster applique déjà ce fichier.
reload-local = Ce nœud a aussi relu ses hooks.
reload-would = Simulation : { $count ->
        [one] { $count } entrée changerait.
       *[other] { $count } entrées changeraient.
    }
reload-done = { $count ->
        [one] { $count } entrée modifiée dans le cluster.
       *[other] { $count } entrées modifiées dans le cluster.
    }
change-kind = { $kind ->
        [vip] VIP
        [service] service
        [health-check] contrôle de santé
        [constraint] contrainte
        [failback] retour au nœud préféré
        [qdevice] qdevice
        [priority] priorité de
       *[other] { $kind }
    }
change-added = Ajout : { $what }
change-removed = Retrait : { $what }
change-value = { $key } : { $from } → { $to }
change-new-value = { $key } : { $to }
change-secret = Une valeur secrète change.
change-of-check = contrôle de santé, { $what }
change-none = (vide)
change-imports = { $name } redémarre. Sur les autres nœuds, les dossiers ajoutés sont mis de côté.
change-restarts = { $name } redémarre, avec les ressources qui en dépendent.
change-moves = { $name } peut basculer vers un autre nœud.
set-help = Les autres réglages sont conservés. Une valeur vide efface une liste : --prefer=
set-no-option = Aucun réglage indiqué.
set-no-option-next = Pour lister les options : sfha { $command } --help
set-nothing = Rien à changer : { $name } a déjà ces réglages.
set-would = Simulation : { $name } changerait.
set-done = { $name } : réglages modifiés.
set-check-untried = Contrôle non essayé : { $name } est à l’arrêt.
set-check-unknown = Essai du contrôle impossible. { $why }
ask-set-failing = Utiliser ce contrôle malgré tout ?
ask-set = Modifier { $name } ?
service-logs-empty = { $name } : journal vide sur { $node }.
export-masked = Valeurs masquées, car peut-être secrètes : { $names }
    Sur ce cluster, « sfha apply » les conserve. Elles figurent dans { $path }.
apply-removes = Ces ressources, absentes du fichier, seront arrêtées et retirées :
ask-apply = Appliquer ce fichier ?
config-is-shared = Sans section « node », c’est un fichier pour « sfha apply », pas un config.yml.
propagate-in-step = Tous les nœuds présents ont le même état.
propagate-behind = Les nœuds présents n’ont pas le même état, ou se synchronisent.
config-file-in-step = Le config.yml de ce nœud correspond à l’état du cluster.
config-file-edited = Le config.yml de ce nœud a été modifié. Pour voir ce qui changerait : sfha reload --dry-run
config-file-invalid = Le config.yml de ce nœud a des erreurs. Pour les afficher : sfha config-check
concern-config = Le config.yml de { $node } a des erreurs et n’est plus mis à jour : sfha config-check, puis sfha reload.
col-version = VERSION
col-hash = EMPREINTE
col-program = SFHA
cmd-config-check = Vérifier un config.yml ou un fichier d’apply, même sans démon
cmd-config-example = Afficher un config.yml complet et commenté
cmd-config-export = Exporter la configuration du cluster, pour apply
cmd-propagate = Comparer l’état du cluster entre les nœuds
arg-config-file = Fichier [défaut : /etc/sfha/config.yml]
arg-reload-dry-run = Afficher les changements sans les appliquer
finding-syntax = YAML invalide : { $cause }.
    .next = Vérifiez l’indentation, les guillemets et les crochets, ici ou juste au-dessus.
finding-tab = Cette ligne est indentée par une tabulation.
    .next = Remplacez-la par des espaces.
finding-stray-character = Cette ligne contient { $kind ->
        [space] une espace insécable ou spéciale
        [quote] un guillemet typographique
       *[other] un caractère invisible
    } ({ $value }).
    .next = Cela vient souvent d’un copier-coller : retapez ce passage.
finding-needs-quotes = Cette valeur doit être entre guillemets.
    .next = Par exemple : "[fd00::1]:22", ou "@admins".
finding-alias = Les ancres (&) et les alias (*) ne sont pas acceptés.
    .next = Répétez la valeur. Un texte qui commence par & ou * se met entre guillemets.
finding-tag = Les étiquettes YAML (« ! ») ne sont pas acceptées.
    .next = Supprimez-la. Un texte qui commence par « ! » se met entre guillemets.
finding-second-document = Un second document YAML commence ici.
    .next = Un seul est accepté : supprimez la ligne « --- ».
finding-too-deep = Imbrication trop profonde : { $limit } niveaux au plus.
finding-too-large = Le fichier dépasse { $limit } octets.
finding-unknown-key = Clé inconnue ici : « { $name } ».
    .next = { $suggestion ->
        [no-value] Clés possibles : { $allowed }
       *[other] Vouliez-vous dire « { $suggestion } » ?
    }
finding-duplicate-key = Clé en double : « { $name } », déjà ligne { $first }.
    .next = Gardez l’une des deux.
finding-missing-key = Clé manquante : « { $name } ».
    .next = Ajoutez-la, avec sa valeur.
finding-conflicting-keys = « { $name } » et « { $other } » définissent le même réglage.
    .next = Gardez l’une des deux.
finding-not-for-type = La clé « { $name } » est incompatible avec le type « { $kind } ».
    .next = Supprimez-la, ou changez le type.
finding-wrong-type = Type attendu : { $wanted ->
        [map] des clés et leurs valeurs
        [list] une liste
        [number] un nombre
        [bool] true ou false
       *[other] un texte
    }.
    .next = Type trouvé : { $found ->
        [map] des clés et leurs valeurs
        [list] une liste
        [number] un nombre
        [bool] true ou false
       *[other] un texte
    }.
finding-not-allowed = Valeur impossible ici : « { $value } ».
    .next = { $suggestion ->
        [no-value] Valeurs possibles : { $allowed }
       *[other] Vouliez-vous dire « { $suggestion } » ?
    }
finding-out-of-range = « { $value } » n’est pas un nombre entier de { $least } à { $most }.
finding-bad-duration = « { $value } » n’est pas une durée.
    .next = Par exemple : 500ms, 20s, 5m, 1h 30m.
finding-duration-range = « { $value } » n’est pas entre { $least } et { $most }.
finding-bad-name = Nom invalide : « { $value } ».
    .next = 63 caractères au plus : lettres sans accent, chiffres, « - », « _ » et « . ». Le premier est une lettre ou un chiffre.
finding-bad-address = « { $value } » n’est pas une adresse IP.
    .next = Par exemple : 192.168.1.100, ou 192.168.1.100/24.
finding-not-a-host = { $value } ne peut pas être l’adresse d’une machine.
    .next = Choisissez une adresse libre du réseau, ni la première ni la dernière.
finding-bad-interface = « { $value } » n’est pas un nom d’interface.
    .next = Pour lister les interfaces : ip link
finding-bad-gateway = « { $value } » n’est pas l’adresse d’une passerelle.
    .next = Par exemple : 192.168.1.1, ou auto pour celle de la route par défaut.
finding-bad-route = « { $value } » n’est pas une route possible pour cette VIP.
    .next = Écrivez-la comme pour « ip route », par exemple : default via 192.168.1.1
finding-bad-unit = « { $value } » n’est pas une unité systemd que le cluster peut démarrer.
    .next = Par exemple : nginx.service.
finding-bad-alert = Ce n’est pas une URL d’alerte.
    .next = Donnez le nom comme clé et l’URL comme valeur, et encodez les caractères spéciaux d’un mot de passe comme dans toute URL. Pour voir les formes d’URL : sfha alert add --help
finding-bad-url = URL invalide : « { $value } ».
    .next = Utilisez http ou https, un port jusqu’à 65535, sans mot de passe ni espace : http://127.0.0.1:8080/health
finding-needs-https = Fencing impossible avec cette URL : le jeton n’est envoyé qu’en HTTPS.
    .next = Commencez l’URL par https://.
finding-two-prefixes = Deux préfixes : /{ $other } dans « ip », /{ $value } dans « cidr ». /{ $value } est utilisé.
    .next = Gardez un seul des deux.
finding-wide-prefix = Avec ce préfixe, le nœud considère tout { $network } comme local.
    .next = Vouliez-vous dire /{ $suggestion } ?
finding-bad-target = « { $value } » n’est pas de la forme HÔTE:PORT.
    .next = Par exemple : 127.0.0.1:22, ou "[fd00::1]:22".
finding-bad-host = « { $value } » n’est ni une adresse ni un nom d’hôte.
    .next = Par exemple : 192.168.1.9, ou qnetd.example.com.
finding-bad-path = « { $value } » n’est pas un chemin absolu.
    .next = Un chemin absolu commence par « / ».
finding-bad-listen = « { $value } » n’est ni de la forme ADRESSE:PORT, ni un chemin absolu.
    .next = Par exemple : 127.0.0.1:9777, ou /run/sfha/metrics.sock.
finding-bad-placeholder = Emplacement inconnu : « { $name } ».
    .next = Choisissez parmi : { $allowed }.
finding-bad-json = Ce texte n’est pas du JSON valide (erreur en { $cause }).
    .next = Mettez chaque valeur entre guillemets droits, y compris les emplacements.
finding-empty-command = Programme manquant.
    .next = Par exemple : [/usr/local/bin/test, argument].
finding-bad-fingerprint = « { $value } » n’est pas une empreinte SHA-256.
    .next = 64 chiffres hexadécimaux, avec ou sans « : », comme dans « pvenode cert info ».
finding-bad-agent = « { $value } » n’est pas le nom d’un agent de fencing.
    .next = Par exemple : fence_ipmilan. Pour lister les agents installés : ls /usr/sbin/fence_*
finding-bad-driver = « { $value } » n’est pas un pilote.
    .next = Indiquez postgresql, redis, volume, ou le chemin absolu d’un programme.
finding-bad-size = « { $value } » n’est pas une taille.
    .next = Indiquez son unité, par exemple 800M ou 20G.
finding-bad-replicas = { $parameter } : « { $value } » ne convient pas à ce service répliqué.
    .next = { $parameter ->
        [unit] Indiquez postgresql@15-main (version 15 ou ultérieure), redis-server, ou une unité .service avec votre propre pilote. Retirez standby_unit.
        [options] PostgreSQL accepte les options synchronous (true ou false) et port ; Redis, aucune.
        [max_lag] Indiquez 0, ou de 1s à 10min.
        [folders] Listez de 1 à 64 chemins absolus de dossiers propres à l’application, sans imbrication.
        [size] Indiquez de 512M à 16T.
        [driver] folders, size et les intervalles concernent le pilote volume.
       *[min_copies] Au-delà de 1, il faut une réplication synchrone et un max_lag non nul.
    }
finding-bad-resource-agent = « { $value } » n’est pas le nom d’un agent OCF.
    .next = Par exemple : heartbeat:Filesystem. Pour lister les agents installés : ls /usr/lib/ocf/resource.d/*
finding-shared-secret = { $name } : un secret ne peut pas être dans la configuration partagée par tous les nœuds.
    .next = Mettez-le dans le fichier options_file de l’agent.
finding-masked = « sfha config-export » a masqué cette valeur.
    .next = Écrivez la vraie valeur, lue dans le config.yml du cluster exporté. Un masque ne vaut que pour une entrée que ce cluster possède.
finding-unknown-placeholder = { $nodes ->
        [no-value] Aucun nœud n’a de valeur pour « { $name } ».
       *[other] « { $name } » n’a pas de valeur pour { $nodes }.
    }
    .next = Ajoutez « { $name } » aux options du nœud (stonith.nodes.NŒUD.options).
finding-duplicate-name = Nom en double : « { $name } », déjà ligne { $first }.
    .next = Une VIP et un service ne peuvent pas avoir le même nom : choisissez-en un autre.
finding-duplicate-address = L’adresse { $value } est déjà celle d’une autre VIP, ligne { $first }.
finding-duplicate-unit = L’unité { $value } est déjà celle d’un autre service, ligne { $first }.
finding-duplicate-constraint = Contrainte en double, déjà ligne { $first }.
finding-unknown-resource = Aucune VIP ni aucun service ne s’appelle « { $name } ».
    .next = Vouliez-vous dire « { $suggestion } » ?
finding-unknown-service = Aucun service ne s’appelle « { $name } ».
    .next = Vouliez-vous dire « { $suggestion } » ?
finding-unknown-node = Le cluster n’a pas de nœud « { $name } ».
    .next = Vouliez-vous dire « { $suggestion } » ?
finding-tied-to-itself = « { $name } » est liée à elle-même.
finding-cycle = Contraintes circulaires : { $names }.
    .next = Supprimez l’une d’elles.
finding-apart-together = « { $name } » et « { $other } » seraient à la fois ensemble et séparés.
    .next = Supprimez l’une des règles.
finding-too-few = Les noms d’au moins deux VIP ou services sont attendus.
finding-too-many = Trop d’entrées dans { $what } : { $limit } au plus.
finding-other-cluster = Ce fichier est celui du cluster « { $value } », ce nœud appartient à « { $wanted } ».
    .next = Un cluster ne change pas de nom : remettez « { $wanted } ».
finding-local-section = « { $name } » est propre à un nœud, or ce fichier vaut pour tous.
    .next = Déplacez cette section dans le /etc/sfha/config.yml du nœud.
finding-no-section = Ce fichier est vide.
    .next = Pour retirer toutes les ressources, donnez à « vips » une liste vide.
finding-other-node = Ce fichier est celui du nœud « { $value } », celui-ci s’appelle « { $wanted } ».
    .next = Un nœud ne change pas de nom : remettez « { $wanted } ».
finding-ignored = « { $name } » n’a plus d’effet.
    .next = { $name ->
        [port] Retirez cette clé. Le port du maillage figure dans /etc/sfha/mesh.yml.
       *[other] Vous pouvez supprimer cette clé.
    }
finding-quorum-always = Cette clé n’a pas d’effet : sans quorum, ni ressource active ni fencing.
    .next = Vous pouvez la supprimer.
finding-unverified = Le certificat du serveur n’est pas vérifié : une autre machine pourrait répondre à sa place.
    .next = Indiquez plutôt son autorité (ca_file).
finding-nothing-proves-off = Ce webhook ne peut pas prouver qu’un nœud est éteint : ses ressources ne seraient jamais reprises.
    .next = Ajoutez status_url. Si le succès de fence_url suffit, mettez plutôt « answer_is_proof » à true sous « webhook ».
finding-no-remedy = { $name } n’est ni relancé ni basculé après un échec.
    .next = Mettez « critical » à true et « restarts » à 2, ou « critical » à false si c’est voulu.
finding-asks-vip = Ce contrôle interroge la VIP { $value } : il échoue sur tous les nœuds à la fois et ne bascule rien.
    .next = Interrogez le service sur le nœud lui-même, par exemple à l’adresse 127.0.0.1.
finding-asks-node = Ce contrôle vise l’adresse d’un nœud, { $value } : tous testent ce nœud, et rien ne bascule.
    .next = Interrogez le service sur le nœud lui-même, par exemple à l’adresse 127.0.0.1.
finding-watchdog-short = Délai du watchdog trop court ({ $seconds } s) : un simple plantage du démon redémarrerait la machine.
    .next = Mettez au moins { $least } s : systemd relance le démon en 5 s au plus.
finding-watchdog-before-stop = Le watchdog redémarre la machine après { $seconds } s, mais l’arrêt de { $name } peut en prendre { $stop }.
    .next = Mettez au moins { $least } s, ou un stop_timeout plus court. Après un plantage du démon ou la perte du quorum, le watchdog n’est plus alimenté pendant l’arrêt des services.
finding-secret-in-file = { $name } contient un secret, dans un fichier lisible par d’autres utilisateurs.
    .next = Mettez-le dans un fichier à part, ou protégez celui-ci : chmod 600.
finding-write-is-root = Le droit d’écriture équivaut à root sur tous les nœuds : { $names }.
    .next = Réservez-le aux administrateurs du cluster. Pour le consulter, « read » suffit.
finding-unknown = Erreur inconnue de cette version : { $code }.
## Tableau de bord : vues

view-mesh = Maillage
view-resources = Ressources
view-nodes = Nœuds
view-fencing = Fencing
view-events = Événements
head-busy = { $title } : en cours
search = Recherche :
search-found = { $shown }/{ $total }
list-filter = filtre « { $filter } » : { $shown }/{ $total }
list-sorted = tri : { $by }
list-sorted-reverse = tri inverse : { $by }
sort-name = nom
sort-state = état
sort-node = nœud
sort-id = id
sort-holds = charge
sort-handshake = handshake
sort-received = reçu
sort-sent = émis
sort-rtt = latence
sort-loss = perte
no-match = Aucun résultat.
no-mesh = Ce cluster n’a pas de maillage.
more-well = { $count ->
        [one] { $count } autre en état normal ({ $view })
       *[other] { $count } autres en état normal ({ $view })
    }
many-well = Tout est normal ({ $view }).
holds-many = { $vips } VIP, { $services ->
        [one] { $services } service
       *[other] { $services } services
    }
col-health = SANTÉ
col-fencing = FENCING
section-checks = Contrôles de santé { $good }/{ $count }
section-constraints = Contraintes { $count }
col-constraint = RÈGLE
col-state-version = CONFIGURATION
details-constraint = Contrainte
pair-bound = Ressource
pair-rule = Règle
pair-prefers = Préférences
pair-only = Nœuds autorisés
pair-load = Charge du démon
constraint-with = sur le nœud de { $name }
constraint-after = après { $name }
constraint-group = groupe : { $names }
group-well = Groupe { $name } : { $count } services actifs sur { $node } ({ $names })
same-for-others = { $text } (de même pour { $count } autres services)
group-state = Groupe { $name } : { $count } services, chacun { $state } ({ $names })
group-checks = { $count } contrôles de santé de services groupés réussissent.
group-kept = D’anciennes données sont conservées pour { $count } d’entre eux. Pour les voir : sfha service list
constraint-apart = pas sur le nœud de { $names }
constraint-kept = respectée
constraint-broken = en attente
constraint-idle = sans objet
state-short = { $epoch }.{ $version } { $hash }
load-cpu = { $share } d’un cœur
load-since = démarré il y a { $age }
why-preferred = { $node } est son nœud préféré.
why-prefers = Nœuds préférés, dans l’ordre : { $nodes }.
why-with = Toujours sur le même nœud que { $name }.
why-after = Démarre après { $name }.
why-kept-apart = Jamais sur le même nœud que { $names }.
why-apart = Aucun nœud libre : { $why }.
why-followed = { $name } suit ses bascules.
section-here = Ce nœud dans le maillage
section-matrix = De nœud à nœud
matrix-known = { $known ->
        [0] aucun chemin connu
        [one] { $known } chemin connu
       *[other] { $known } chemins connus
    } sur { $pairs }
matrix-legend = latence en ms de ligne à colonne ; * par relais, { $bad } sans réponse, { $unknown } inconnu
section-fencing = Fencing
section-fencing-history = Nœuds perdus et fencing
fencing-pending = en attente
fencing-none = aucune action
fencing-off-means = Un nœud perdu n’est pas éteint ; ses VIP sont reprises après { $delay }.
fencing-off-next = Le quorum et la durée de vie des adresses évitent les doublons.
section-events = Événements
section-chain = Enchaînement
events-some = { $shown } sur { $total }
events-warn = avertissements et erreurs
events-bad = erreurs
key-only = type
key-worse = gravité
events-following = suivi
events-count = { $count ->
        [one] { $count } événement
       *[other] { $count } événements
    }
no-events = Aucun événement.
section-targets = Modules
logs-looking = défilement ; Échap pour suivre
logs-marked = « { $filter } » surligné
view-service = Service
pair-check = Contrôle
pair-volume = Volume
pair-wear = Usure
pair-folders = Dossiers
key-service-log = journal
key-sideways = suite des lignes
key-zoom = agrandir
key-log-node = autre nœud
screen-back = Échap retour
screen-not-permitted = Journal et conteneurs sont réservés aux opérateurs (access.operate).
screen-node-away = { $node } ne répond pas : son journal est inaccessible.
screen-volume = { $free } libres sur { $size }
screen-containers = Conteneurs { $count }
screen-container-cpu = CPU { $time }
screen-container-done = terminé
screen-container-exit = arrêté (code { $code })
screen-container-state = { $state ->
        [running] actif
        [starting] démarrage
        [unhealthy] contrôle en échec
        [restarting] redémarrage
        [paused] en pause
        [exited] arrêté
       *[other] { $state }
    }
screen-copies = Copies
screen-placement = Placement
screen-lag = retard sur { $time } : { $most } au plus
screen-failure = Dernier échec
screen-failure-at = { $time } sur { $node }
screen-log = { $node ->
        [no-value] Journal de { $name }
       *[other] Journal de { $name } sur { $node }
    }
screen-log-moved = suite sur { $node }
screen-log-skipped = trop de lignes : certaines sont omises
screen-log-filter = filtre « { $filter } »
screen-log-column = dès la colonne { $column }
screen-log-chosen = nœud choisi
screen-log-waiting = Lecture du journal en cours.
screen-log-empty = Aucune ligne sur ce nœud.
log-unread = Impossible de lire la sortie de { $sources }. Vérifiez Docker et son pilote de journalisation sur { $node }.
section-site = Site { $site } { $online }/{ $count }
section-no-site = Sans site { $online }/{ $count }
section-site-lines = Liaisons entre les sites
site-line-up = établie
site-line-lossy = instable
site-line-partly = coupée en partie
site-line-relayed = relayée
site-line-broken = coupée
site-line-silent = sans réponse
site-line-rtt = aller-retour { $time }
site-line-loss = pertes { $share }
details-check = Contrôle { $name }
pair-version = Version
pair-state-version = Configuration
state-version = { $epoch }.{ $version } ({ $hash })
pair-kind = Type
pair-service = Service
pair-vip = VIP
pair-on-nodes = Par nœud
on-node = { $node } : { $state }
pair-error = Erreur
pair-backend = WireGuard
mesh-here-up = actif
mesh-here-down = arrêté
graph-rtt = Latence
graph-loss = Perte
format-short-seconds = { $n }s

## Tableau de bord : événements

kind-cluster = cluster
kind-node = nœud
kind-vip = VIP
kind-service = service
kind-check = contrôle
kind-mesh = maillage
kind-fencing = fencing
event-link-lost = Connexion au démon perdue.
event-link-back = Connexion au démon rétablie.
event-node-added = { $node } a rejoint le cluster.
event-node-removed = { $node } a été retiré du cluster.
event-node-lost = { $how ->
        [stopped] { $node } est passé hors ligne après l’arrêt de son démon.
        [unnoticed] { $node } a été isolé un moment.
       *[other] { $node } ne répond plus.
    }
event-node-online = { $node } est en ligne.
event-node-back = { $node } est de retour.
event-node-stepped-out = { $node } a quitté l’anneau : paquets perdus ou retardés avec { $names }.
event-node-cloned = Deux machines se présentent comme { $node }.
event-node-paused = { $node } est resté figé au moins { $time } : snapshot, migration ou surcharge.
event-node-outdated = L’état de { $node } date d’avant l’arrivée d’autres nœuds, qui ont le quorum.
event-disk-failed = { $node } ne peut pas enregistrer l’état du cluster.
event-disk-stalled = Le disque de { $node } ne répond plus.
event-disk-recovered = { $node } peut de nouveau enregistrer l’état du cluster.
event-copy-stale = La copie de { $name } sur { $node } n’est plus à jour.
event-copy-late = Le rejeu de { $name } sur { $node } est en retard.
event-copy-in-sync = La copie de { $name } sur { $node } est à jour.
event-operation-begun = { $snapshot ->
        [no-value] { $title } : début.
       *[other] { $title } depuis l’instantané { $snapshot } : début.
    }
event-operation-done = { $title } : opération réussie.
event-snapshots-deleted = { $reason ->
        [forgotten] Un opérateur a supprimé l’instantané { $snapshot } de { $name } sur { $node }
        [no-room] { $node } a supprimé des instantanés de { $name }, à partir de { $snapshot }, car le volume est presque plein
        [replaced] Une copie complète de { $name } a remplacé les instantanés sur { $node }, à partir de { $snapshot }
       *[other] { $node } a supprimé des instantanés de { $name }
    }
event-copy-kept = Les anciennes données de { $name } sont conservées sur { $node }, dans { $path }.
event-only-relay = Si { $node } tombe en panne, d’autres nœuds perdent leur seul relais.
event-single-point-over = Le cluster tolère de nouveau la panne de { $node }.
event-daemon-lost = { $how ->
        [stopped] Le démon de { $node } a été arrêté.
       *[other] Le démon de { $node } ne répond plus.
    }
event-daemon-back = Le démon de { $node } est de retour.
event-standby = { $node } a été mis en veille.
event-unstandby = { $node } a été remis en service.
event-quorum = Quorum atteint.
event-device-lost = Le qdevice ne vote pas : { $why }.
event-device-back = Le qdevice vote de nouveau.
event-no-quorum = Quorum perdu.
event-leader = { $node } est le nouveau leader.
event-no-leader = Le cluster n’a plus de leader.
event-maintenance-on = Maintenance activée.
event-maintenance-off = Maintenance désactivée.
event-fencing = Fencing de { $node } demandé.
event-fencing-begun = Extinction de { $node } par { $level } en cours.
event-fencing-try-failed = Échec de l’extinction de { $node } par { $level } : { $why }.
event-fencing-failed = Échec du fencing de { $node }, à tous les niveaux : { $why }.
event-fencing-held = Fencing de { $node } suspendu : { $why ->
        [too-soon] ce nœud vient d’être éteint
        [maintenance] maintenance
        [no-driver] aucun dispositif ne peut l’éteindre
       *[other] raison inconnue
    }.
event-fencing-storm = Trop de fencings en cinq minutes : celui de { $node } est suspendu.
event-fencing-confirmed = Extinction de { $node } confirmée par { $by }.
event-fencing-handed-over = Fencing de { $node } poursuivi par { $to }.
event-fencing-over = Fencing de { $node } terminé.
event-fencing-needless = Le fencing de { $node } n’est plus nécessaire.
event-unfence-begun = Allumage de { $node } demandé par { $by }.
event-unfence-done = { $node } a été allumé.
event-unfence-failed = Échec de l’allumage de { $node } : { $why }.
event-fencing-test-failed = Test de fencing : { $level } ne peut pas éteindre { $node } : { $why }.
event-fencing-test-good = Test de fencing : { $level } peut de nouveau éteindre { $node }.
event-role = { $role ->
        [primary] { $node } est actif pour { $name }.
        [backup] { $node } est en attente pour { $name }.
       *[stopped] { $node } ne peut plus porter { $name }.
    }
event-vip-added = VIP { $name } ajoutée.
event-vip-removed = VIP { $name } supprimée.
event-vip-problem = VIP { $name } : { $why }.
event-vip-degraded = VIP { $name } : { $why } ({ $node }).
event-vip-recovered = VIP { $name } : lien et passerelle rétablis sur { $node }.
event-vip-active = VIP { $name } active sur { $node }.
event-check-bad = Contrôle { $name } en échec.
event-check-good = Contrôle { $name } de nouveau OK.
event-project-problem = Service { $name } sur { $node } : « { $reason } ».
event-service-added = Service { $name } ajouté.
event-service-removed = Service { $name } retiré.
event-peer-stale = { $node } ne répond plus sur le maillage.
event-peer-answers = { $node } répond sur le maillage.
event-peer-connected = { $node } répond de nouveau sur le maillage.
event-peer-path = Chemin vers { $node } : { $path }.
event-peer-key = { $node } a une nouvelle clé.
event-daemon-started = Le démon de { $node } a démarré.
event-corosync-lost = { $node } n’a plus accès à Corosync.
event-corosync-back = { $node } a de nouveau accès à Corosync.
event-config-changed = La configuration du cluster a changé (version { $version }).
event-config-differences = Configuration modifiée : { $differences }.
event-difference-of = { $kind ->
        [cluster] du cluster
        [node] de { $name }
        [peer] du pair { $name }
        [token] du jeton { $name }
        [vip] de la VIP { $name }
        [service] du service { $name }
        [health-check] du contrôle de santé { $name }
        [constraint] de la contrainte { $name }
        [alerts] les alertes
        [providers] des hébergeurs
        [qdevice] du qdevice
        [stonith] du fencing
       *[other] de { $kind } { $name }
    }
setting-name = { $field ->
        [address] adresse
        [ip] adresse
        [cidr] longueur du préfixe
        [interface] interface
        [prefer] nœuds préférés
        [only] nœuds autorisés
        [with] ressources associées
        [track] interfaces surveillées
        [gateway] passerelle
        [routes] routes
        [label] étiquette
        [unit] unité
        [standby_unit] unité de secours
        [exclude] dossiers exclus
        [local_data] données locales
        [critical] bascule sur échec
        [restarts] redémarrages
        [failure_expiry] délai d’oubli des échecs
        [start_timeout] délai de démarrage
        [stop_timeout] délai d’arrêt
        [cut_off_timeout] délai d’isolement
        [async] copies asynchrones
        [min_copies] minimum de copies
        [max_lag] retard maximal
        [folders] dossiers répliqués
        [size] taille du volume
        [in_sync] copies à jour
        [rebuild] copies à reconstruire
        [restart] copies à redémarrer
        [type] type
        [target] cible
        [url] URL
        [interval] intervalle
        [timeout] délai de réponse
        [fall] seuil d’échec
        [rise] seuil de rétablissement
        [start_grace] délai de grâce
        [service] service
        [vip] VIP
        [public_key] clé
        [endpoint] endpoint
        [standby] veille
        [priority] priorité
        [site] site
        [maintenance] maintenance
        [maintenance_until] fin de la maintenance
        [profile] profil
        [failback] retour automatique
        [auto_remove_after] délai de retrait automatique
        [mtu] MTU
        [hosts] noms d’hôtes
        [secret] secret
        [certificate] certificat
        [enabled] activation
        [dry_run] mode simulé
        [levels] niveaux
       *[other] réglage « { $key } »
    }
event-difference-rule = { $rule ->
        [colocation] de colocation { $names }
        [order] d’ordre { $names }
        [apart] de séparation { $names }
        [group] de groupe { $names }
       *[other] { $rule } { $names }
    }
event-difference-stopped = { $stopped ->
        [true] arrêt { $what }
       *[other] démarrage { $what }
    }
event-difference-added = ajout { $what }
event-difference-removed = retrait { $what }
event-difference-from-to = { $field } { $what } (de { $from } à { $to })
event-difference-set = { $field } { $what } (désormais { $to })
event-difference-unset = { $field } { $what } (sans valeur, auparavant { $from })
event-difference-hidden = { $field } { $what }
event-difference-more = { $count ->
        [one] { $count } autre changement
       *[other] { $count } autres changements
    }
event-failover-requested = Bascule de { $name } vers { $node } demandée.
event-cleanup-requested = Échecs du service { $name } effacés.
event-restart-requested = Redémarrage de { $name } demandé.
event-mesh-down-requested = Arrêt du maillage de { $node } demandé.
event-by = Par { $user } sur { $node }.
event-by-login = Par { $login } (en tant que { $user }) sur { $node }.
event-seen-by = Vu par { $node }.
event-vip-lost = { $node ->
        [no-value] VIP { $name } perdue.
       *[other] VIP { $name } perdue par { $node }.
    }
event-vip-moved = VIP { $name } basculée de { $from } à { $to }.
event-vip-conflict = VIP { $name } : { $by } utilise la même adresse.
event-vip-conflict-over = VIP { $name } : fin du conflit d’adresse.
event-service-started = Service { $name } démarré sur { $node }.
event-service-moved = Service { $name } basculé de { $from } à { $to }.
event-service-stopped = { $node ->
        [no-value] Service { $name } arrêté.
       *[other] Service { $name } arrêté sur { $node }.
    }
event-service-lost = Service { $name } perdu avec { $node }.
event-unseen = État de { $name } inconnu : pas de quorum.
event-service-failed-why = { $node ->
        [no-value] Service { $name } en échec : { $why }.
       *[other] Service { $name } en échec sur { $node } : { $why }.
    }
event-service-failed = { $node ->
        [no-value] Service { $name } en échec.
       *[other] Service { $name } en échec sur { $node }.
    }
event-link-down = Le lien { $link } n’atteint plus { $node }.
event-link-up = Le lien { $link } atteint de nouveau { $node }.
event-other = Événement inconnu de cette version.
happened-unserved = indisponible pendant { $time }
happened-stopped = arrêté pendant { $time }
happened-after = après { $time }
no-history = Aucun événement.
history-dropped = { $count ->
        [one] { $count } changement trop rapide n’a pas été enregistré.
       *[other] { $count } changements trop rapides n’ont pas été enregistrés.
    }
events-lost = Connexion au démon perdue, nouvel essai en cours.
check-cluster = cluster { $cluster } : { $text }

## Tableau de bord : pourquoi

why = Pourquoi
why-holder = Active sur { $node } ; aucune raison de la déplacer.
why-runs = Actif sur { $node } ; aucune raison de le déplacer.
why-node = { $node } ({ $why })
why-not = Reprise impossible sur : { $nodes }.
why-maintenance = Maintenance : bascules suspendues.
why-vip-unhealthy = Son contrôle de santé échoue sur tous les nœuds.
why-problem = Dernière tentative : { $why }.
why-lacking = { $node } : { $why }. Aucun autre nœud n’est en meilleur état.
why-waits = Son nœud est perdu. La reprise attend qu’il ait libéré l’adresse à coup sûr.
why-waits-fencing = Son nœud est perdu. La reprise attend son extinction par le fencing.
why-no-quorum = Sans quorum, ce nœud ne démarre rien et ne sait rien des autres.
why-nobody = Aucun nœud ne peut l’activer.
why-releasing = Libération par son détenteur, avant la reprise.
why-acquiring = Activation en cours sur le nouveau nœud.
why-failed = Échec de l’activation sur le nœud choisi.
why-conflict = Une autre machine du réseau utilise déjà cette adresse.
why-conflict-by = Une autre machine du réseau, { $by }, utilise déjà cette adresse.
why-unhealthy = Son contrôle de santé est en échec.
why-elsewhere = L’unité tourne aussi sur { $nodes }, hors du contrôle de sfha.
why-failures = { $count ->
        [one] { $count } échec enregistré.
       *[other] { $count } échecs enregistrés.
    }
why-fencing = Son fencing n’est pas terminé.
why-offline = Corosync ne le détecte plus.
why-no-daemon = Son démon sfhad ne répond pas, mais Corosync tourne.
why-standby = Mis en veille par un opérateur : il ne reçoit aucune ressource.
why-event = { $time } { $text }

## Tableau de bord : assistants

menu-title = Actions
menu-running = en cours
menu-failed = échec
menu-begun = démarré
menu-done = terminé
menu-nothing = Aucune action de ce nom n’est possible actuellement.
menu-services = Services
menu-vips = VIP
menu-data = Données
menu-nodes = Nœuds
menu-mesh = Maillage
menu-failures = Pannes
menu-cluster = Cluster
key-protect = protéger
key-submit = vérifier
key-edit = modifier
key-restart = (re)démarrer
key-next-group = groupe suivant
stage-form = Saisie
stage-review = Vérification
stage-running = Exécution
stage-done = Résultat
wizard-plan = Conséquences
wizard-running = En cours depuis { $age }. Vous pouvez quitter cet écran : l’opération continue.
confirm-type = Pour confirmer, tapez { $name }, puis { $key } :
stopped-wizard = démarrer le démon
unconfigured-wizards = créer ou rejoindre un cluster, pas à pas
welcome = Bienvenue dans sfha
welcome-about = Ce serveur n’appartient encore à aucun cluster.
welcome-demo = Pour essayer d’abord sur un cluster fictif : sfha --demo
wizard-start = Démarrer le démon
wizard-init = Créer un cluster
wizard-join = Rejoindre un cluster
wizard-token = Inviter un nœud
wizard-peer-add = Ajouter un pair hors cluster
wizard-remove = Retirer un nœud ou un pair
wizard-rotate = Changer les clés WireGuard
wizard-failover = Basculer des ressources
wizard-standby = Mettre un nœud en veille
wizard-unstandby = Remettre un nœud en service
wizard-maintenance-on = Activer la maintenance
wizard-maintenance-off = Désactiver la maintenance
wizard-vip-add = Ajouter une VIP
wizard-service-remove = Retirer un service
wizard-service-cleanup = Relancer un service en échec
wizard-service-stop = Arrêter un service
wizard-service-start = Démarrer un service
wizard-service-restart = Redémarrer un service
wizard-maintained = Maintenance d’une ressource
wizard-vip-remove = Supprimer une VIP
wizard-protect = Protéger un service
about-protect = Le cluster le maintient actif : si son nœud tombe, un autre le reprend.
wizard-service-set = Modifier un service
about-service-set = Son contrôle de santé, ses nœuds, ses redémarrages et ses délais.
wizard-vip-set = Modifier une VIP
about-vip-set = Son adresse, son contrôle de santé et ses nœuds.
wizard-announce = Annoncer de nouveau les VIP
about-announce = Utile si un routeur s’adresse encore au nœud précédent (ARP).
wizard-reload = Appliquer le config.yml de ce nœud
about-reload = Affiche vos modifications du fichier, puis les recharge.
wizard-check-add = Ajouter un contrôle de santé
about-check-add = Détecte un service qui tourne mais ne répond plus.
wizard-check-set = Modifier un contrôle de santé
about-check-set = Sa cible, son intervalle et son seuil d’échec.
wizard-check-remove = Supprimer un contrôle de santé
about-check-remove = Son service ou sa VIP reste dans le cluster.
wizard-restart-copies = Redémarrer toutes les copies d’une base
about-restart-copies = Après un changement de réglage ou une mise à jour mineure.
wizard-rebuild = Reconstruire une copie
about-rebuild = Un nœud reçoit une nouvelle copie de la base ou du volume du primaire.
wizard-accept-loss = Démarrer sur une copie périmée (avec perte)
about-accept-loss = En dernier recours, si aucune copie à jour ne peut revenir.
wizard-volume-grow = Agrandir un volume
about-volume-grow = Plus de place pour les fichiers répliqués, sans arrêter le service.
wizard-volume-restore = Restaurer un instantané d’un volume
about-volume-restore = Ramène les fichiers à un état antérieur. L’état actuel est conservé.
wizard-volume-forget = Supprimer un instantané conservé
about-volume-forget = Libère la place des fichiers conservés par un volume après une panne ou une restauration.
wizard-revoke = Révoquer un jeton
about-revoke = Liste les invitations encore valables et en annule une.
wizard-witness = Choisir un témoin
about-witness = Un témoin ne fait que voter. Il n’a besoin ni de Docker ni de place pour les données.
field-role = Rôle
wizard-site = Définir le site d’un nœud
about-site = Avec des sites, sfha indique si le cluster survit à la perte de l’un d’eux.
wizard-profile = Changer le profil de détection
about-profile = Règle le délai après lequel un nœud sans réponse est déclaré perdu.
wizard-secrets = Renouveler les secrets du cluster
about-secrets = À faire si un nœud ou une sauvegarde a pu être compromis.
wizard-leave = Quitter le cluster
about-leave = Ce nœud libère ses ressources, puis est retiré définitivement.
wizard-hosts = Publier les noms dans /etc/hosts
about-hosts = Donne un nom aux nœuds, aux VIP et aux pairs, sur chaque nœud.
wizard-endpoint = Changer l’endpoint de ce nœud
about-endpoint = Après un changement de son adresse publique ou de sa redirection de port.
wizard-mtu = Changer la MTU
about-mtu = Réduisez-la si un chemin perd les gros paquets.
wizard-auto-remove = Retirer automatiquement les nœuds absents
about-auto-remove = Pour des machines remplacées plutôt que réparées.
wizard-qdevice = Configurer un qdevice
about-qdevice = Un vote extérieur qui donne le quorum à l’une de deux moitiés égales.
wizard-qdevice-remove = Retirer le qdevice
about-qdevice-remove = Seuls les nœuds compteront pour le quorum.
wizard-doctor = Diagnostiquer ce nœud
about-doctor = Lance sfha doctor : réseau, horloge, fichiers et programmes.
wizard-firewall = Vérifier et ouvrir le pare-feu
about-firewall = Affiche les ports de sfha bloqués sur ce nœud, avant toute modification.
wizard-backup = Sauvegarder ce nœud
about-backup = Sauvegarde la configuration et les clés de sfha, pas les données de vos services.
wizard-report = Créer une archive de diagnostic
about-report = Un rapport avec les journaux et les réglages, sans les secrets.
wizard-finishing = Attente de la fin de l’opération en cours. Ctrl-C la laisserait inachevée.
about-start = Ce nœud appartient à un cluster, mais n’y participe pas sans son démon.
about-init = Ce nœud devient le premier d’un nouveau cluster. Les autres le rejoignent avec un jeton.
about-join = Ce nœud rejoint un cluster existant, avec un jeton créé sur un de ses membres.
about-token = Un jeton permet à un seul nœud de rejoindre le cluster, avant son expiration.
about-peer-add = Une machine hors cluster (administration, supervision) rejoint le maillage WireGuard.
about-remove = Le nœud ou le pair est retiré définitivement du cluster et du maillage.
about-rotate = Chaque nœud reçoit une nouvelle clé WireGuard, sans coupure. Une opération interrompue peut être reprise.
about-failover = Les ressources du leader, ou celles que vous choisissez, basculent vers un autre nœud.
about-standby = Les ressources du nœud basculent ; il n’en reçoit plus jusqu’à sa remise en service. Il garde son vote.
about-unstandby = Le nœud peut de nouveau recevoir des VIP et des services.
about-maintenance-on = Bascules, démarrages et arrêts sont suspendus sur tout le cluster.
about-maintenance-off = sfha gère de nouveau les ressources du cluster.
about-vip-add = Le cluster garde cette adresse active sur un seul nœud à la fois.
about-service-cleanup = Le cluster oublie les échecs du service : chaque nœud peut réessayer.
about-service-stop = Il reste arrêté sur tous les nœuds jusqu’à ce que vous le démarriez.
about-service-start = Démarre un service arrêté par un opérateur.
about-service-restart = Il s’arrête puis redémarre sur le même nœud.
about-maintained = sfha ne gère plus une VIP ou un service. Les autres basculent toujours.
about-service-remove = L’unité est arrêtée et n’est plus gérée par le cluster.
about-vip-remove = L’adresse est retirée du cluster.
plan-start = Le démon démarre (sfha.service) et le nœud rejoint son cluster.
plan-init = Le cluster { $cluster } est créé avec ce seul nœud, et Corosync démarre.
plan-init-mesh = Le maillage WireGuard est créé ; ce nœud y a l’adresse { $ip }.
plan-init-lan = Sans maillage : les nœuds communiquent par le réseau local.
plan-enable = sfha démarrera avec la machine.
plan-join = Connexion au tunnel, admission, démarrage de Corosync, réception de l’état.
plan-token = Un jeton est créé ; il expire dans { $time }.
plan-token-secret = Ce jeton donne accès au cluster : transmettez-le par un canal sûr.
plan-peer-add = Tous les nœuds acceptent { $name } ({ $ip }) ; il n’a ni vote ni ressource.
plan-vip-add = { $address } est activée sur un nœud, une fois la demande enregistrée par tous.
plan-service-add = { $unit } démarre sur un nœud et s’arrête sur les autres.
plan-service-with = { $unit } démarre après { $name }, sur le même nœud, et s’arrête sur les autres.
plan-service-unit = { $unit } doit être installée sur chaque nœud. Elle ne démarrera plus avec la machine.
plan-examining = Vérification en cours…
plan-no-change = Aucun réglage ne change.
plan-protect-vip = La nouvelle VIP { $vip } ({ $address }) suit { $name }.
plan-protect-here = Son nœud préféré est { $node }, où il tourne déjà.
plan-protect-project = Chaque nœud doit avoir le dossier du projet et ses images.
plan-protect-left = Un autre nœud démarrerait sans ces données : { $names }
plan-protect-unseen = sfha n’a pas cherché les données de { $unit }. Si cette unité garde des fichiers, un autre nœud démarrerait sans eux.
plan-protect-bound = { $name } n’écoute pas sur toutes les adresses : la VIP ne l’atteindra pas. Modifiez d’abord sa configuration.
plan-database-remove = { $name } n’est plus répliqué. Son primaire redémarre en serveur simple ; les réplicas s’arrêtent et gardent leurs données.
plan-volume-remove = Ses fichiers retournent dans des dossiers ordinaires. { $node ->
        [no-value] Le dernier primaire a les plus récents.
       *[other] Les plus récents sont sur { $node }.
    }
plan-vip-stays = La VIP { $name } reste dans le cluster.
plan-check-remove = Les pannes détectées par { $name } passeront inaperçues.
plan-restart-copies = Les réplicas de { $name } redémarrent un par un, puis le primaire, si possible par une bascule. Les clients devront se reconnecter.
plan-loss-needless = Une copie à jour est de retour : annulez avec Échap.
plan-grow = Le volume de { $name } occupera { $size } sur chacun de ses nœuds. Il ne pourra pas être réduit.
plan-revoke = Le jeton { $id } ne permettra plus de rejoindre le cluster.
plan-secrets = Le secret du cluster et la clé de Corosync sont remplacés, les jetons en cours annulés. Refaites ensuite une sauvegarde.
plan-endpoint = Les autres nœuds utiliseront { $endpoint }. Une erreur peut isoler ce nœud.
plan-mtu = Tous les nœuds règlent la MTU du maillage à { $mtu }.
plan-qdevice-ssh = { $host } signe le certificat du cluster, par SSH.
plan-qdevice = Tous les nœuds se connectent à { $host }, qui reçoit un vote.
plan-firewall-open = Les ports bloqués ci-dessous sont ouverts dans ufw ou firewalld, sur ce nœud seulement.
plan-firewall-close = Les règles de sfha sont retirées. Cela peut isoler ce nœud du cluster.
plan-file = { $path } est écrit sur ce nœud.
plan-service-cleanup = { $name } redémarre, sauf arrêt demandé par un opérateur.
plan-service-stop = { $name } sera arrêté, après les services qui en dépendent.
plan-service-start = { $name } sera démarré.
plan-service-restart = { $name } sera redémarré, avec les services qui en dépendent.
plan-maintained-on = Si son nœud tombe en panne, { $name } ne basculera pas.
plan-maintained-off = sfha gérera de nouveau { $name }.
choice-maintained-on = { $name } : activer
choice-maintained-off = { $name } : désactiver
plan-project-remove = { $name } redémarre sur { $node } sans sfha, et ne bascule plus.
plan-service-remove = { $name } est arrêté et ne redémarre sur aucun nœud.
plan-vip-remove = { $address } ne répond plus, sur aucun nœud.
need-unit = { $unit } n’est pas installée sur ce nœud.
need-unmasked = { $unit } est masquée sur ce nœud.
need-free-address = { $address } est déjà une adresse de ce nœud : choisissez-en une autre.
need-interface = Ce nœud n’a pas d’interface { $name }.
need-network = { $address } n’est dans aucun réseau de ce nœud : indiquez l’interface.
plan-remove-node = { $node } perd ses clés et sa configuration. Pour revenir, il lui faudra un nouveau jeton.
plan-remove-peer = { $name } n’a plus accès au maillage.
plan-remove-away = { $node } est injoignable et détient peut-être encore des adresses : éteignez-le d’abord.
plan-leave-replicated = À moins de trois nœuds, les services répliqués ne basculent plus : { $names }.
plan-leave-two = Il restera deux nœuds, sans qdevice pour les départager.
plan-leave-moves = Ses ressources s’arrêtent d’abord, et basculent si un autre nœud peut les reprendre.
plan-remove-votes = { $count ->
        [one] { $count } vote restant
       *[other] { $count } votes restants
    } (minimum { $needed }).
plan-rotate-one = { $node } change de clé.
plan-rotate-all = Tous les nœuds changent de clé, l’un après l’autre. Aucun ne doit être absent.
plan-rotate-steps = Pour chacun : annonce de la nouvelle clé, passage, suppression de l’ancienne.
plan-rotate-resumes = Le changement de clé en cours sur { $node } sera terminé.
plan-asked = Calcul des bascules…
plan-unknown = Bascules inconnues. { $why }
plan-no-answer = Le simulateur ne répond pas.
plan-refused = Cette demande sera refusée. { $why }
plan-nothing = Aucune bascule.
plan-nothing-else = Aucune autre bascule.
plan-and-more = { $names } et { $more ->
        [one] { $more } autre
       *[other] { $more } autres
    }
plan-moves = { $count ->
        [one] { $count } ressource bascule de { $from } à { $to }
       *[other] { $count } ressources basculent de { $from } à { $to }
    } en { $time } au plus : { $names }.
plan-moves-many = { $count ->
        [one] { $count } ressource bascule
       *[other] { $count } ressources basculent
    } en { $time } au plus, vers { $nodes }.
plan-more = { $count ->
        [one] { $count } autre ressource est concernée.
       *[other] { $count } autres ressources sont concernées.
    }
plan-placed = { $count ->
        [one] { $count } ressource sera activée sur { $to }
       *[other] { $count } ressources seront activées sur { $to }
    } en { $time } au plus : { $names }.
plan-interrupted = { $count ->
        [one] { $count } ressource est interrompue, puis reprise sur { $node }
       *[other] { $count } ressources sont interrompues, puis reprises sur { $node }
    } en { $time } au plus : { $names }.
plan-homeless = Aucun nœud de reprise pour { $names } : { $why }
plan-leader = { $node } devient le leader.
plan-no-quorum = Le quorum sera perdu.
plan-standby = { $node } reste membre, mais ne reçoit plus de ressource.
plan-unstandby = { $node } peut de nouveau recevoir des ressources.
plan-maintenance-on = Si un nœud tombe, ses ressources ne seront pas reprises.
plan-maintenance-end = Fin automatique : { $at }.
field-cluster = Nom du cluster
field-node-name = Nom de ce nœud
field-mesh-cidr = Adresse maillage
field-endpoint = Endpoint
field-until = Fin
field-profile = Profil
field-token = Jeton
field-expires = Validité
field-mesh-ip = Adresse
field-name = Nom
field-key = Clé publique
field-vip-cidr = Adresse
field-interface = Interface
field-unit = Unité
field-with = Associé à
field-critical = En cas d’échec
field-service = Service
hint-protect = Services trouvés sur ce nœud : choisissez avec ↑ ↓, puis Entrée. Pour ceux d’un autre nœud, ouvrez-y la console.
hint-list = Choisissez avec ↑ ↓, puis Entrée.
hint-protect-vip = L’adresse flottante des clients ; choisissez avec ← →. Chez un hébergeur, ajoutez d’abord une VIP publique par le menu.
hint-protect-lan = Aucune machine ne répond à l’adresse proposée. Vérifiez qu’elle n’est ni réservée, ni dans une plage DHCP.
hint-protect-mesh = Seuls les nœuds et les pairs du maillage peuvent la joindre.
field-data = Données
hint-protect-data = Choisissez avec ← →. Les fichiers répliqués suivent le service ; une panne en perd les dernières secondes.
hint-protect-few-nodes = Choisissez avec ← →. La réplication des fichiers exige trois nœuds.
field-folders = Dossiers
field-exclude = Dossiers exclus
hint-exclude = Chaque nœud y garde ses propres fichiers. Séparez les dossiers par des virgules.
field-include = Dossiers inclus
hint-include = Ces dossiers sont répliqués quelle que soit leur taille. Séparez-les par des virgules.
field-more-folders = Dossiers à ajouter
hint-folders = Les dossiers à répliquer, séparés par des virgules.
field-size = Taille
hint-protect-size = Place sur chaque nœud, par exemple 20G. Vide : elle suit les données.
hint-grow = Actuellement { $size }, dont { $free } libres. Saisissez la nouvelle taille, par exemple 20G.
field-snapshot = Instantané
field-check = Contrôle de santé
field-check-target = Cible
hint-check = Par exemple http://127.0.0.1:8080/ ou tcp:127.0.0.1:25.
hint-check-optional = Par exemple http://127.0.0.1:8080/ ou tcp:127.0.0.1:25. Vide : aucun.
field-checked = Pour
hint-checked = Choisissez avec ← →. En cas d’échec, ce service redémarre, ou cette VIP bascule.
choice-each-node = chaque nœud
check-moves-all = les ressources du nœud basculent
check-only-warns = simple alerte
field-interval = Intervalle
hint-interval = Temps entre deux essais.
field-timeout = Délai
hint-timeout = Attente maximale d’une réponse.
field-fall = Échecs
hint-fall = Nombre d’échecs consécutifs avant que le cluster réagisse.
field-grace = Délai de grâce
hint-grace = Les échecs sont ignorés pendant ce temps après le démarrage du service.
field-only = Nœuds autorisés
hint-only = Séparés par des virgules. Vide : tous les nœuds.
field-prefer = Nœuds préférés
hint-prefer = Séparés par des virgules, par ordre de préférence.
field-restarts = Redémarrages
hint-restarts = Nombre d’essais sur le même nœud avant la bascule.
field-start-timeout = Délai de démarrage
hint-start-timeout = Au-delà, le démarrage est en échec.
field-stop-timeout = Délai d’arrêt
hint-stop-timeout = Au-delà, ses processus sont tués.
field-cut-off = Délai d’isolement
hint-cut-off = Durée maximale de fonctionnement sur un nœud isolé. La reprise attend d’autant.
field-standby-unit = Unité de secours
hint-standby-unit = Tourne sur tous les autres nœuds. Vide : aucune.
field-async = Copies asynchrones
hint-async = Nœuds distants que les écritures n’attendent pas, séparés par des virgules.
field-max-lag = Retard maximal
hint-max-lag = Une copie plus en retard ne peut pas reprendre le service.
field-site = Site
hint-site = Un nom court, par exemple paris. Vide : aucun.
field-hosts = Publication
hint-new-endpoint = Un nom ou une adresse, avec ou sans port.
field-mtu = MTU
hint-mtu = En octets. La valeur proposée convient à tous les chemins mesurés.
field-auto-remove = Durée d’absence
hint-auto-remove = Par exemple 7d. Vide : jamais.
field-host = Hôte
hint-qdevice-host = Une machine hors du cluster, avec le paquet corosync-qnetd.
field-port = Port
hint-qdevice-port = Vide : 5403.
field-user = Compte SSH
hint-qdevice-user = Avec une clé. Un autre compte que root exige sudo sans mot de passe.
field-certificates = Certificats
hint-certificates = Vide : obtenus par SSH. Sinon, le fichier produit par le script de « sfha qdevice setup ».
field-ports = Ports de sfha
hint-firewall = Choisissez avec ← →. L’écran suivant affiche l’état actuel.
firewall-open = ouvrir
firewall-close = refermer
field-database-port = Port d’une base
hint-database-port = Seulement pour une base pas encore ajoutée, par exemple 5432.
field-file = Fichier
hint-file = Un chemin complet sur ce nœud.
wrong-check = Saisissez une URL en http:// ou https://, ou tcp:HÔTE:PORT.
wrong-masked = Une partie de cette URL est masquée. Videz le champ avec Ctrl-U et saisissez-la en entier.
wrong-number = Saisissez un nombre entier.
wrong-path = Un chemin complet commence par /.
wrong-names = Choisissez parmi ces noms, avec des virgules : { $names }
critical-yes = bascule sur un autre nœud
critical-no = reste sur son nœud
field-vip = VIP
field-to = Vers
field-resources = Ressources
field-node-or-peer = Nœud ou pair
field-node = Nœud
hint-cluster = Le même pour tous les nœuds, par exemple prod.
hint-node-name = Vide : le nom d’hôte.
hint-mesh-cidr = Avec le préfixe du réseau privé du maillage. Vide : sans maillage.
hint-init-endpoint = HÔTE ou HÔTE:PORT où joindre ce nœud. Vide : détecté.
hint-join-endpoint = HÔTE ou HÔTE:PORT. Vide : l’adresse vue par le cluster.
hint-peer-endpoint = HÔTE ou HÔTE:PORT du pair. Vide : il initie la connexion.
hint-profile = Flèches ← → pour choisir : détection rapide ou tolérante.
hint-token = Commence par sfha-join:// ; il n’est pas affiché.
hint-expires = Comme 15min, 1h ou 2j.
hint-token-ip = Adresse du futur nœud dans le maillage. Vide : la première libre.
hint-peer-name = Un nom encore libre.
hint-peer-ip = Son adresse dans le réseau du maillage.
hint-key = Sa clé publique WireGuard. Vide : sfha crée ses clés, avec un code QR.
hint-until = Une durée ({ $duration }) ou une heure ({ $time }). Vide : jusqu’à sa désactivation.
hint-vip-name = Un nom court, par exemple web.
hint-vip-cidr = Par exemple 192.0.2.80, avec ou sans préfixe.
hint-service-name = Un nom court, par exemple web.
hint-unit = Par exemple nginx.service, compose:/srv/wiki ou postgresql:15/main.
hint-with = Sur le même nœud : démarré après, arrêté avant.
hint-critical = Flèches ← → pour choisir. L’unité est d’abord relancée sur place.
hint-interface = Vide : celle dont le réseau contient l’adresse.
hint-choice = Flèches ← → pour choisir.
profile-auto = automatique, selon la distance
profile-lan = lan, réseau local
profile-fast = fast, détection rapide
profile-metal = metal, machines physiques seulement
profile-wan = wan, réseau lent ou lointain
choice-all-nodes = tous les nœuds
choice-best = le mieux placé
choice-of-leader = toutes celles du leader
choice-of-node = toutes celles de { $node }
wrong-empty = Ce champ est obligatoire.
wrong-name = Sans accent : lettres, chiffres, . et - (pas au début) ; 63 au plus.
wrong-taken = Déjà utilisé.
wrong-network = Adresse hors du réseau { $network }.
wrong-unit = Un nom d’unité ne contient ni espace ni barre oblique.
wrong-key = Une clé WireGuard a 44 caractères, en base64.
wrong-endpoint = Nom ou adresse attendu, avec ou sans port.
wrong-token = Un jeton commence par sfha-join://.
done-init-next = Étape suivante : inviter un autre nœud (w, « Inviter un nœud »).
token-on-new-node = Sur le nouveau nœud, en root : sfha join, puis collez ce jeton :
token-copied = Copié dans le presse-papiers si le terminal le permet (OSC 52).
token-too-long = Agrandissez le terminal pour voir le jeton.
remedy-wizard = { $remedy } (ou w, « { $title } »)
token-line = Jeton { $id }, { $ip ->
        [no-value] { "" }
       *[other] adresse { $ip }, { "" }
    }expiration { $expires }
token-used-by = Utilisé par { $node }.
token-not-yet = pas encore membre
token-joiner = { $node } : { $state }
token-path = Chemin dans le maillage : { $state }
token-has-expired = Expiré sans avoir été utilisé.
token-deleted = Ce jeton n’est plus valable. Créez-en un autre.
token-waiting = En attente du nouveau nœud… Vous pouvez quitter cet écran.
phase-prepare = annoncée
phase-commit = en service
phase-cleanup = ancienne supprimée
notice-not-now = Rien à faire pour l’instant.
notice-read-only = Lecture seule : pour modifier le cluster, lancez sfha en root.
notice-operate-only = Impossible pour l’instant, ou avec vos droits.
notice-no-undo = Aucune action à annuler.
notice-arrived = { $node } a rejoint le cluster avec son jeton.
notice-copied = Envoyé au presse-papiers du terminal.
notice-failed-aside = { $title } : échec (touche w : détails).
notice-done-aside = { $title } : terminé (w pour les détails).
notice-no-tokens = Aucun jeton en cours de validité.
done-settings = Réglages enregistrés dans le cluster.
done-requested = Demande acceptée par le cluster.
done-check-removed = Contrôle de santé { $name } supprimé.
watch-ok = Tout va bien.
watch-waiting = Tout n’est pas encore prêt. Vous pouvez fermer : le cluster continue.
watch-act = Intervention requise :
watch-check = Contrôle de santé { $name } : { $state }
protect-other = Autre : saisir l’unité ou le dossier
protect-not-running = (à l’arrêt)
protect-on-lan = nouvelle, sur le réseau local
protect-in-mesh = nouvelle, dans le maillage
protect-no-address = aucune
protect-replicated = répliquées sur les autres nœuds
protect-no-data = aucune, ou sur un stockage partagé
protect-local = propres à chaque nœud
protect-all-docker = Docker et tous ses conteneurs ({ $count })
protect-all = Un service par projet Compose ({ $count })
protect-any-vip = proposée dans le plan
field-projects = Projets
hint-projects = Laissez vide pour tous les projets qui tournent ici, ou énumérez leurs dossiers.
protect-looking = Lecture des conteneurs et mesure de leurs dossiers…
protect-nothing = { $node } n’exécute aucun projet que sfha puisse ajouter.
protect-plan = Ces services de { $node } basculeront ensemble avec la { $kind ->
        [new] nouvelle VIP
       *[old] VIP
    } { $vip } ({ $address }) :
protect-plan-project = { $name } : { $folders } ({ $size }){ $names ->
        [no-value] {""}
       *[other] , dépend de { $names }
    }
protect-plan-carried = { $name } : tous ses fichiers sont dans { $names }
protect-plan-shared = { $name } : { $folders } ({ $size }), partagé par { $names }
protect-plan-volumes = Leurs volumes occupent { $size } sur chacun de ces nœuds : { $nodes }. Les projets tournent pendant la copie, puis redémarrent un par un. Une panne peut faire perdre les dernières secondes d’écriture.
protect-plan-critical = Si { $names } échoue à répétition, tous les projets basculent. Tout autre projet en échec reste sur place.
protect-plan-slow = La pause de { $names } dure autant qu’une copie complète, car le système de fichiers ne signale pas chaque modification.
protect-docker = Le Docker de { $node } et tous ses conteneurs basculeront avec la { $kind ->
        [new] nouvelle VIP
       *[old] VIP
    } { $vip } ({ $address }).
protect-docker-folders = Ces dossiers sont répliqués ({ $size }) : { $folders }.
protect-docker-volume = Leur volume occupe { $size } sur chacun de ces nœuds : { $nodes }. Les conteneurs tournent pendant la copie, puis Docker redémarre une fois. Il ne tourne ensuite que sur un nœud. Une panne peut faire perdre les dernières secondes d’écriture.
protect-docker-more = Ces dossiers sont ajoutés au service docker ({ $size }) : { $folders }. sfha les copie en arrière-plan, puis redémarre Docker une fois.
protect-docker-nothing = Docker est protégé, et il n’y a aucun dossier à ajouter.
protect-docker-replaces = Le service docker remplace ces services, dont les contrôles de santé et les instantanés disparaissent : { $names }. Aucun autre nœud ne peut prendre le relais avant d’avoir reçu la nouvelle copie.
protect-docker-lacks = Sur { $node } : { $why }. { $remedy }
protect-docker-lacks-files = Il manque à { $node } les fichiers de : { $names }. Les conteneurs concernés y attendront que vous les montiez ou les copiiez.
protect-docker-lacks-devices = Il manque à { $node } ces périphériques : { $names }. Les conteneurs concernés n’y démarreront pas tant que vous ne les aurez pas branchés.
protect-verdict = { $verdict ->
        [whole] Verdict : Docker est entièrement protégé.
       *[partly] Verdict : Docker n’est protégé qu’en partie.
    }
protect-step = { $number }. Sur { $node } : { $command }
done-protect-docker = Le cluster exécute désormais Docker.
protect-skipped = { $path } n’est pas protégé. { $why }
protect-left = { $kind ->
        [data] sfha ne réplique ni un disque entier ni un dossier système : { $names }. Fournissez-le sur les autres serveurs, où ses conteneurs l’attendent, puis utilisez --exclude.
        [excluded] Chaque nœud garde ses propres fichiers dans : { $names }. Un conteneur attend si son dossier y est vide.
        [read-only] Ces chemins, seulement lus, ne sont pas répliqués. Copiez-les sur les autres serveurs : { $names }.
        [device] Les autres serveurs doivent aussi avoir ces périphériques : { $names }.
        [library] Les partages, les disques et les gros dossiers ne sont pas répliqués : { $names }. Pour répliquer un gros dossier, utilisez --include.
        [project-folder] Les conteneurs de ces projets basculent, mais pas leurs fichiers Compose : { $names }.
        [temporary] Ces conteneurs ponctuels s’arrêtent au redémarrage de Docker, et ne sont pas relancés : { $names }.
        [docker-socket] Ce qu’un conteneur crée par le socket de Docker ne bascule pas : { $names }.
        [project] Ces projets ne basculent pas : { $names }.
        [container] Ces conteneurs, hors de tout projet, ne basculent pas : { $names }.
        [cron-job] Ces tâches cron ne basculent pas : { $names }.
        [timer] Ces timers ne basculent que si vous en faites des services : { $names }.
       *[unit] Ces programmes ne basculent que si vous en faites des services : { $names }.
    }
ask-protect = Protéger ces projets ?
ask-protect-docker = Protéger ce serveur ?
protect-progress = Prêts : { $count }/{ $all }.
protect-incomplete = sfha n’exécute pas ces services : { $names }.
protect-incomplete-next = L’état du cluster en donne les raisons. Relancez ensuite sfha protect pour ajouter ce qui manque.
done-protect = { $count ->
        [one] Le cluster exécute désormais { $count } projet.
       *[other] Le cluster exécute désormais les { $count } projets.
    }
protect-clients = Faites pointer vos clients ou votre DNS vers { $address }.
protect-undone = Rien n’a été ajouté. Appuyez sur Entrée pour modifier vos réponses.

## Tableau de bord : touches

key-menu = actions
key-search = chercher
key-undo = annuler l’action
key-next-match = résultat suivant
key-previous-match = résultat précédent
key-init = créer
key-join = rejoindre
key-go-to = aller voir
key-qr-code = code QR ou texte
key-sort = trier
key-reverse = inverser le tri
key-pane = matrice
key-token = inviter
key-remove = retirer
key-vip-add = ajouter
key-failover = basculer
key-target = choisir un module
key-level-less = moins
key-level-more = plus
key-focus = ce module
key-targets = modules
key-off-targets = masquer les inactifs
key-follow = suivre
key-previous-view = vue précédente
key-mesh = maillage
key-resources = ressources
key-nodes = nœuds
key-fencing = fencing
key-events = événements
key-theme = couleurs
key-begin = commencer
key-keep = garder
key-next = continuer
key-field-before = champ précédent
key-field-after = champ suivant
key-leave = quitter
key-copy = copier
key-close-or-mend = corriger
key-name-space = Espace
key-name-left = Gauche
key-name-right = Droite
key-name-back-tab = Maj-Tab
arg-theme = Couleurs : { $names } [défaut : SFHA_THEME, puis selon le terminal]
value-theme = THÈME

## sfha doctor

cmd-doctor = Diagnostiquer ce nœud, même sans démon
cmd-firewall = Afficher les ports de sfha que le pare-feu bloque, ou les ouvrir
arg-firewall = Ouvrir les ports bloqués avec ufw ou firewalld, ou retirer ces règles
arg-database-port = Port d’une base de données à ajouter
arg-open-firewall = Ouvrir d’abord les ports de sfha avec ufw ou firewalld
ask-open-firewall = { $tool } bloque { $ports }. Ouvrir les ports de sfha ?
firewall-tunnel = { $port } sur wg-sfha
firewall-relay = relais pour les autres nœuds
firewall-passes = { $what } : autorisé
firewall-blocks = { $what } : bloqué
firewall-unknown = { $what } : inconnu, nft ne peut pas lire les règles
firewall-changed = Règles de { $tool } mises à jour.
firewall-unchanged = Aucune règle n’a été modifiée.
firewall-still-blocked = Le pare-feu bloque { $ports }.
firewall-run-open = « sfha firewall open » lancerait :
firewall-add-rules = Lancez ces commandes :
firewall-keep-rules = Si /etc/nftables.conf est chargé au démarrage, ajoutez ces lignes à la fin :
firewall-no-command = Tant que ce nœud n’a pas de cluster, passez --open-firewall à init ou join. Sinon, cherchez une règle qui les refuse.
doctor-head = { $node ->
        [no-value] Ce nœud n’a pas de cluster
       *[other] { $node }
    } ; sfha { $version }
doctor-well = Tout va bien.
doctor-sum = { $errors ->
        [0] Aucune erreur
        [one] { $errors } erreur
       *[other] { $errors } erreurs
    }, { $warnings ->
        [0] aucun avertissement
        [one] { $warnings } avertissement
       *[other] { $warnings } avertissements
    }.
doctor-strange = Réponse illisible de sfhad doctor.
doctor-strange-next = sfha et sfhad viennent du même paquet : réinstallez-le.
doctor-fence-tested = { $count ->
        [one] { $count } dispositif de fencing répond.
       *[other] { $count } dispositifs de fencing répondent.
    }
doctor-fence-nobody = Aucun dispositif ne peut éteindre { $node }.
    .why = S’il est perdu, ses ressources ne basculeront qu’après « sfha stonith confirm ».
    .next = Ajoutez-lui un niveau dans config.yml : stonith.levels, ou stonith.nodes.{ $node }
doctor-fence-gap = Une panne peut laisser arrêtées les ressources de ces nœuds : { $node }.
    .why = Aucun autre niveau n’agit si leur hôte, ou leur dispositif de fencing, est en panne. Chaque cas : « sfha stonith status ».
    .next = Ajoutez un niveau qui ne dépend pas du premier : sfha stonith setup --add
doctor-fence-fails = { $level } ne peut pas éteindre { $node } depuis ce nœud : { $error }
    .why = Si { $node } est perdu, son fencing échouera de la même façon.
    .next = Corrigez, puis : sfha stonith test { $node }
doctor-fence-ha-managed = La HA de Proxmox gère { $node }.
    .why = L’éteindre prend jusqu’à 20 s de plus, et après un plantage, Proxmox le redémarre pendant que sfha l’éteint.
    .next = Sur un hôte Proxmox : ha-manager set { $name } --state ignored
doctor-fence-certificate = Certificat de { $endpoint } valable encore { $days ->
        [one] { $days } jour.
       *[other] { $days } jours.
    }
doctor-fence-certificate-ends = { $days ->
        [0] Le certificat de { $endpoint } expire aujourd’hui, ou a expiré.
        [one] Le certificat de { $endpoint } expire dans { $days } jour.
       *[other] Le certificat de { $endpoint } expire dans { $days } jours.
    }
    .why = Son empreinte change au renouvellement. Si config.yml contient l’ancienne, le fencing échouera.
    .next = Renouvelez-le, puis inscrivez sa nouvelle empreinte dans config.yml. Avec ca_file, c’est inutile.
doctor-fence-watchdog = Watchdog { $path }, délai { $seconds } s.
doctor-fence-watchdog-missing = Watchdog { $path } introuvable.
    .why = Les autres nœuds n’en tiennent pas compte : si ce nœud est perdu, il faudra un autre niveau ou une confirmation manuelle.
    .next = Chargez son pilote (softdog, i6300esb…), ou indiquez un autre périphérique : stonith.watchdog.device
doctor-fence-watchdog-fails = Le watchdog { $path } ne fonctionne pas : { $error }
    .why = Les autres nœuds n’en tiennent pas compte : si ce nœud est perdu, il faudra un autre niveau ou une confirmation manuelle.
    .next = Cherchez le programme qui l’utilise : wdctl
doctor-fence-watchdog-short = Le watchdog redémarre cette machine après { $seconds } s, moins que le minimum de { $least } s.
    .why = Un simple plantage du démon redémarrerait la machine : systemd le relance en 5 s au plus.
    .next = stonith.watchdog.timeout : { $least } s ou plus
doctor-unknown = Diagnostic inconnu de cette version de sfha.
doctor-not-root = Sans les droits de root, ni les clés, ni l’état, ni le pare-feu ne sont vérifiés.
    .next = sudo sfha doctor
doctor-corosync = Corosync { $version }.
doctor-corosync-missing = Corosync n’est pas installé ({ $program }).
    .why = Corosync détecte les nœuds présents et calcule le quorum.
    .next = { PACKAGE_MANAGER() } install corosync
doctor-corosync-old = Corosync { $version } est plus ancien que { $wanted }, la version testée avec sfha.
    .why = Des défauts des liens knet et du retrait de nœuds à chaud ont été corrigés depuis.
    .next = Mettez le système à jour.
doctor-kernel = Noyau { $version }, avec marquage des adresses de sfha.
doctor-kernel-untagged = Noyau { $version }, sans marquage des adresses : sfha en garde la liste dans /run/sfha.
doctor-wireguard-kernel = WireGuard fonctionne dans le noyau.
doctor-wireguard-userspace = Noyau sans WireGuard : sfha-wg le remplace, plus lentement.
doctor-wireguard-too-slow = Le profil metal est utilisé avec sfha-wg, le WireGuard en espace utilisateur.
    .why = Sur une machine chargée, sfha-wg peut prendre assez de retard pour faire perdre le quorum.
    .next = Utilisez le WireGuard du noyau, ou changez de profil : sfha profile fast
doctor-wireguard-none = Ni WireGuard dans le noyau, ni /dev/net/tun pour sfha-wg.
    .why = Sans l’un des deux, ce nœud ne peut pas avoir de maillage.
    .next = Installez un noyau avec WireGuard, ou donnez accès à /dev/net/tun (dans un conteneur : depuis l’hôte).
doctor-files = { $count ->
        [one] { $count } fichier présent, avec les bons droits.
       *[other] { $count } fichiers présents, avec les bons droits.
    }
doctor-file-open = Droits trop larges sur { $path } : { $mode }.
    .why = D’autres utilisateurs que root peuvent y lire un secret ou le modifier. Le démon refuse un fichier de clé lisible par d’autres.
    .next = chmod { $wanted } { $path }
doctor-file-owner = { $path } appartient à l’utilisateur { $user }, pas à root.
    .why = Cet utilisateur peut modifier le fonctionnement du nœud.
    .next = chown root:root { $path }
doctor-file-missing = Fichier manquant : { $path }.
    .why = Sans ce fichier, ce nœud ne rejoindra pas son cluster au prochain démarrage.
    .next = Restaurez une sauvegarde avec sfha restore. Sinon : sfha leave --force, puis sfha join.
doctor-config = { $path } est valide.
doctor-config-faulty = { $path } a { $count ->
        [one] { $count } erreur.
       *[other] { $count } erreurs.
    }
    .why = Ses modifications ne sont pas appliquées, et il n’est plus mis à jour.
    .next = Pour les afficher : sfha config-check
doctor-foreign-corosync-conf = { $path } n’est pas géré par sfha.
    .why = Un autre cluster Corosync est configuré ici ; sfha ne le remplace pas sans --force.
    .next = Vérifiez qu’il ne sert plus avant sfha init --force ou sfha join --force.
doctor-disk = { $path } : { $mebibytes } Mio libres.
doctor-disk-tight = { $path } : il ne reste que { $mebibytes } Mio.
    .why = Un nœud qui ne peut plus écrire son état refuse les changements.
    .next = Libérez de la place, par exemple : journalctl --vacuum-size=200M
doctor-disk-full = { $path } : il ne reste que { $mebibytes } Mio.
    .why = Ce nœud ne peut plus écrire son état : il ne suit plus les changements du cluster.
    .next = Libérez de la place immédiatement, par exemple : journalctl --vacuum-size=200M
doctor-disk-read-only = { $path } est en lecture seule.
    .why = Ce nœud ne peut plus écrire son état. Un disque qui passe en lecture seule est souvent en fin de vie.
    .next = Cherchez la cause avec dmesg, puis : mount -o remount,rw, ou remplacez le disque.
doctor-units = Unités systemd : état normal.
doctor-no-systemd = systemd ne répond pas : { $cause }.
    .next = systemctl status dbus
doctor-unit-failed = { $unit } est en échec.
    .why = systemd a cessé de la relancer.
    .next = Cherchez la cause avec journalctl -u { $unit } -n 50, puis : systemctl restart { $unit }
doctor-corosync-silent = Corosync tourne sur ce nœud, mais ne répond pas.
    .why = Ce nœud ne participe pas au cluster. sfha relance Corosync au bout de 30 s.
    .next = journalctl -u corosync
doctor-unit-stopped = { $unit } est arrêtée.
    .why = Ce nœud ne participe pas au cluster et n’a aucune ressource.
    .next = systemctl start sfha (le démon démarre aussi Corosync), puis sfha logs
doctor-unit-masked = { $unit } est masquée.
    .why = systemd refuse de la démarrer, et sfha en a besoin.
    .next = systemctl unmask { $unit }
doctor-not-at-boot = sfha.service n’est pas lancé au démarrage de la machine.
    .why = Après un redémarrage, ce nœud ne rejoindrait pas son cluster.
    .next = systemctl enable sfha
doctor-corosync-at-boot = corosync.service est lancé au démarrage de la machine.
    .why = Il échouerait : son adresse n’existe qu’une fois le maillage actif. Le démon sfhad le démarre ensuite.
    .next = systemctl disable corosync
doctor-service-units = Unités des services : { $count } présentes, aucune ne démarre avec la machine.
doctor-service-unit-missing = { $unit } n’existe pas sur ce nœud.
    .why = Le service { $name } ne peut pas y tourner.
    .next = Installez-la, ou retirez le service : sfha service remove { $name }
doctor-service-unit-masked = { $unit } est masquée sur ce nœud.
    .why = Le service { $name } ne peut pas y tourner.
    .next = systemctl unmask { $unit }
doctor-service-unit-at-boot = { $unit } est lancée au démarrage de la machine.
    .why = Après un redémarrage, le service { $name } tournerait un instant sur deux nœuds.
    .next = systemctl disable { $unit }
doctor-service-unit-generated = Un générateur lance { $unit } au démarrage de la machine.
    .why = Après un redémarrage, le service { $name } tournerait un instant sur deux nœuds.
    .next = Ajoutez « noauto » dans /etc/fstab, ou retirez [Install] du fichier Quadlet.
doctor-program-open = D’autres utilisateurs que root peuvent modifier { $path }.
    .why = sfha y exécute un programme ou un projet Compose en root : ils peuvent donc devenir root.
    .next = chown root:root { $path } && chmod go-w { $path }
doctor-service-guard = Services que sfha-guard peut arrêter si ce nœud est isolé : { $count }.
doctor-service-guard-stopped = sfha-guard est arrêté.
    .why = Après une coupure de courant, la reprise des services attend leur délai maximal d’arrêt.
    .next = Cherchez la cause avec journalctl -u sfha-guard -n 20, puis : systemctl restart sfha-guard
doctor-volume-guest-agent = Une sauvegarde de cette machine virtuelle risque de la bloquer.
    .why = Le disque des volumes a un montage bind plus récent que l’un d’eux. qemu-guest-agent 7.2 les gèle alors dans le mauvais ordre, contrairement à la version 11.1.
    .next = Mettez l’agent à jour, ou désactivez le gel pour cette machine. Dans Proxmox : freeze-fs-on-backup=0
doctor-volume-indexed = updatedb indexe chaque instantané des volumes.
    .why = Chaque nuit, il parcourt leurs dossiers de nombreuses fois.
    .next = Ajoutez /var/lib/sfha-volumes à PRUNEPATHS dans /etc/updatedb.conf
doctor-service-unguarded = sfha-guard ne peut pas arrêter { $name } : { $why ->
        [oneshot] { $unit } est de Type=oneshot.
        [container] { $unit } lance un conteneur hors de son groupe de contrôle.
        [escaped] des processus de { $unit } quittent son groupe de contrôle (PAMName=, su -).
        [kernel] le noyau ne sait pas tuer le groupe de contrôle de { $unit } (Linux 5.14, cgroup v2).
       *[other] { $unit } n’a aucun processus à tuer.
    }
    .why = Après une coupure de courant, sa reprise attend son délai maximal d’arrêt.
doctor-foreign-manager = { $unit } est aussi actif.
    .why = Deux gestionnaires de cluster ou d’adresses peuvent entrer en conflit.
    .next = S’il gère les mêmes adresses ou services : systemctl disable --now { $unit } (voir aussi sfha import).
doctor-networkd-keeps = systemd-networkd conserve les adresses des autres programmes ({ $path }).
doctor-networkd-drops = systemd-networkd supprime les adresses des autres programmes.
    .why = À chacun de ses redémarrages, les VIP de ce nœud sont coupées un instant.
    .next = Dans le fichier .network de l’interface, section [Network] : KeepConfiguration=static
doctor-unconfigured = Aucun cluster : créez-en un avec sfha init, ou rejoignez-en un avec sfha join.
doctor-daemon = Le démon répond, version { $version }.
doctor-daemon-silent = Le démon ne répond pas sur { $socket }.
    .why = Sans lui, ce nœud n’a ni VIP ni service.
    .next = systemctl start sfha, puis sfha logs
doctor-daemon-old = Le démon actif est en version { $running }, les programmes installés en { $version }.
    .why = Une mise à jour ne relance pas le démon.
    .next = Au moment qui vous convient : systemctl try-restart sfha
doctor-quorum = Quorum atteint : { $votes ->
        [one] { $votes } vote
       *[other] { $votes } votes
    } (minimum { $needed }).
doctor-no-quorum = Pas de quorum : { $votes ->
        [one] { $votes } vote
       *[other] { $votes } votes
    } (minimum { $needed }).
    .why = Sans quorum, ce nœud ne démarre rien et refuse les changements.
    .next = Démarrez les nœuds absents, ou rétablissez le réseau entre eux : sfha nodes, sfha mesh status
doctor-qdevice = Le qdevice { $host } vote.
doctor-qdevice-silent = Le qdevice { $host } ne vote pas pour { $nodes } : { $problem }.
    .why = La perte d’un nœud de plus peut arrêter toutes les ressources.
    .next = Sur ces nœuds : sfha qdevice status
doctor-two-votes = Deux nœuds, sans fencing ni troisième vote.
    .why = Si leur liaison est coupée, les deux gardent les VIP.
    .next = sfha qdevice setup HÔTE, ou sfha stonith setup
doctor-even-votes = { $count } nœuds, sans qdevice.
    .why = Si le réseau les coupe en deux moitiés, les deux s’arrêtent.
    .next = sfha qdevice setup HÔTE
doctor-port-ours = Le port { $port } ({ $protocol }) est ouvert par sfha.
doctor-port-closed = Aucun programme n’écoute sur le port { $port } ({ $protocol }).
    .why = Les autres nœuds joignent celui-ci sur ce port.
    .next = systemctl restart sfha, puis sfha logs
doctor-port-taken = Le port { $port } ({ $protocol }) est déjà utilisé{ $program ->
        [no-value] .
       *[other] {" "}par { $program }.
    }
    .why = sfha en a besoin pour communiquer avec les autres nœuds.
    .next = Arrêtez ce programme (ss -lnup ou ss -lntp l’affiche) : sfha ouvrira ensuite le port automatiquement. Pour un autre port de maillage : sfha init --port
doctor-firewall-open = Aucun pare-feu nftables ne bloque les connexions entrantes.
doctor-firewall-mentions = Le pare-feu ({ $chain }) autorise le port { $port } ({ $protocol }) et les autres ports de sfha.
doctor-firewall-drops = Le pare-feu ({ $chain }) bloque le port { $port } ({ $protocol }).
    .why = Les autres nœuds ne peuvent pas joindre celui-ci.
    .next = { $tool ->
        [nftables] Pour voir les règles à ajouter : sfha firewall
       *[other] Lancez : sfha firewall open
    }
doctor-firewall-drops-tunnel = Le pare-feu ({ $chain }) bloque ces ports sur wg-sfha : { $ports }.
    .why = Les nœuds en ont besoin dans le tunnel. Sans TCP 7777, aucun nœud ne peut rejoindre celui-ci.
    .next = { $tool ->
        [nftables] Pour voir les règles à ajouter : sfha firewall
       *[other] Lancez : sfha firewall open
    }
doctor-firewall-drops-relay = Le pare-feu ({ $chain }) bloque les paquets que ce nœud devrait relayer.
    .why = D’autres nœuds n’ont pas de chemin direct entre eux.
    .next = Pour voir la règle à ajouter : sfha firewall
doctor-ports-answer = Les paquets atteignent tous les ports de { $count ->
        [one] { $count } autre nœud.
       *[other] { $count } autres nœuds.
    }
doctor-port-silent = { $node } est en marche, mais ne répond pas sur le port { $port } ({ $protocol }).
    .why = Un pare-feu bloque peut-être ces paquets, sur ce nœud ou en chemin, à moins que le programme qui écoute sur ce port soit figé.
    .next = Sur { $node } : sfha doctor
doctor-address-gone = Ce nœud n’a plus l’adresse { $value }.
    .why = Les autres nœuds ne le joignent qu’à cette adresse.
    .next = Rétablissez l’adresse, ou retirez le nœud du cluster et ajoutez-le à nouveau.
doctor-mesh-isolated = Les adresses du maillage ne sont joignables que par le maillage.
doctor-mesh-exposed = Les machines du réseau local peuvent joindre les adresses de maillage de ce nœud.
    .why = Linux accepte les paquets pour toutes ses adresses, sur toutes ses interfaces.
    .next = Sous « mesh » dans config.yml, mettez « isolated » à true (ou à false si c’est voulu), puis : sfha reload
doctor-mesh-isolation-fails = Le maillage devrait être isolé, mais ses règles sont absentes.
    .why = Les machines du réseau local peuvent joindre les adresses de maillage de ce nœud.
    .next = Installez le paquet nftables. S’il est déjà là : sfha logs
doctor-names-outdated = Dans { $path }, les noms du cluster sont absents ou périmés.
    .why = Les programmes de ce nœud risquent de ne pas résoudre le nom d’une VIP, ou d’obtenir une ancienne adresse.
    .next = Rendez le fichier modifiable. Pour voir l’erreur : journalctl -u sfha-hosts
doctor-firewall-unread = Pare-feu non vérifié : nft est absent ou échoue.
    .next = { PACKAGE_MANAGER() } install nftables
doctor-mtu = Les paquets du maillage ({ $mtu } octets) passent sans fragmentation (minimum des chemins : { $least }).
doctor-mtu-tight = MTU du chemin vers { $node } : { $path_mtu } octets, trop peu pour un maillage à { $mtu }.
    .why = Les gros paquets sont fragmentés ou perdus : Corosync se resynchronise mal, les transferts se bloquent.
    .next = Lancez : sfha mesh set-mtu { $fitting }
doctor-mtu-loses = Paquets de { $mtu } octets vers { $node } perdus dans le maillage ; { $fitting } octets passent.
    .why = Le cluster fonctionne, mais les gros transferts par le maillage se bloquent.
    .next = Réparez le chemin, ou baissez la MTU (1280 au minimum) : sfha mesh set-mtu { $fitting }
doctor-survives = Toutes les ressources tolèrent { $count ->
        [one] { $count } panne de nœud.
       *[other] { $count } pannes de nœud.
    }
doctor-only-node = Si { $node } tombe en panne, aucun autre nœud ne peut reprendre { $names }.
    .next = Préparez un second nœud. Pour voir ce qui manque à chacun : sfha resources
doctor-only-relay = Si { $node } tombe en panne, { $names } perdent leur seul relais.
    .why = Trop peu de nœuds communiqueraient encore pour garder le quorum.
    .next = Redirigez le port UDP du maillage vers l’un d’eux, pour qu’ils se joignent directement.
doctor-not-ready = Reprise de { $names } impossible sur { $node } : { $obstacle }.
    .next = { $remedy }
doctor-drill-failed = { $name } a échoué sur { $node } lors d’un exercice, et n’y a pas fonctionné depuis.
    .next = Corrigez la cause, puis lancez : sfha drill { $name }
doctor-container-uncovered = Le conteneur { $name } de { $node } répond sur une VIP (ports : { $ports }), mais aucun service ne le bascule.
    .why = Après une bascule, ses clients resteraient sans réponse.
    .next = Donnez-lui un fichier Compose et lancez « sfha protect ». S’il doit rester sur ce nœud, ajoutez-lui le label sfha.stays=true.
doctor-endpoint-own = Endpoint de ce nœud : { $endpoint }, une de ses adresses.
doctor-endpoint-nat = Endpoint de ce nœud : { $endpoint }, adresse d’un routeur (NAT). Il doit rediriger le port UDP { $port } vers ce nœud.
doctor-endpoint-none = Ce nœud n’a pas d’endpoint : c’est lui qui initie les connexions.
doctor-nat-none = { $count ->
        [one] Pas de NAT : { $count } autre nœud voit celui-ci à l’une de ses adresses.
       *[other] Pas de NAT : { $count } autres nœuds voient celui-ci à l’une de ses adresses.
    }
doctor-nat-same = NAT à port constant : { $count } nœuds voient celui-ci sur { $endpoint }.
    .why = D’autres nœuds peuvent l’y joindre, même derrière un NAT du même type.
doctor-nat-differs = NAT à port variable : { $node } voit celui-ci sur { $endpoint }, { $other } sur { $other_endpoint }.
    .why = Son endpoint est imprévisible : avec un nœud derrière un autre NAT, le trafic passe par un relais.
    .next = Redirigez le port UDP { $port } du routeur vers ce nœud, et annoncez cet endpoint avec sfha join --endpoint. Ou réglez le NAT pour qu’il conserve le port.
doctor-nat-unclear = NAT de type inconnu entre ce nœud et { $node }, qui le voit sur { $endpoint }.
    .why = Le déterminer demande deux nœuds joints directement, à deux adresses différentes.
    .next = Si des chemins passent par un relais, redirigez le port UDP du maillage vers ce nœud.
doctor-paths-direct = { $count ->
        [one] { $count } nœud joint directement.
       *[other] { $count } nœuds joints directement.
    }
doctor-path-relayed = { $node } n’est joignable que par un relais, { $via }.
    .why = Aucun chemin direct ne répond : pare-feu, NAT des deux côtés, ou mauvaise adresse.
    .next = Ouvrez ou redirigez le port UDP sur l’un des deux nœuds. Détails : sfha mesh status
doctor-path-lost = { $node } est injoignable.
    .why = Il est éteint, coupé du réseau, ou ne répond sur aucune adresse connue.
    .next = sfha mesh status ; sur { $node } : sfha doctor
doctor-latency = Latence correcte : { $milliseconds } ms au plus, pour un délai de détection de { $token } ms.
doctor-latency-high = Latence élevée avec { $node } : { $milliseconds } ms, pour un délai de détection de { $token } ms (profil { $profile }).
    .why = Un ralentissement du réseau pourrait faire déclarer un nœud perdu.
    .next = { $profile ->
        [wan] Aucun profil n’est plus tolérant. Améliorez la liaison, ou rapprochez le nœud.
       *[other] Changez de profil, sans arrêt des ressources : sfha profile wan
    }
doctor-loss = { $percent } % des paquets vers { $node } sont perdus.
    .why = Corosync les renvoie, mais finit par déclarer le nœud perdu.
    .next = Cherchez la cause sous le tunnel : lien saturé, MTU, câble, hôte surchargé.
doctor-clock = L’horloge est synchronisée.
doctor-clock-alone = L’horloge n’est pas synchronisée.
    .why = WireGuard refuse un nœud dont l’horloge recule. Jetons, maintenances et journaux dépendent aussi de l’heure.
    .next = { PACKAGE_MANAGER() } install chrony, ou timedatectl set-ntp true
doctor-clocks-agree = { $count ->
        [one] { $count } autre nœud a la même heure.
       *[other] { $count } autres nœuds ont la même heure.
    }
doctor-clock-skew = Écart d’horloge avec { $node } : { $seconds } s.
    .why = Les jetons expirent au mauvais moment, et les journaux se comparent mal.
    .next = Sur les deux nœuds : timedatectl

## Fencing

fencing-suspected = perdu
fencing-delayed = bientôt éteint
fencing-fencing = extinction
fencing-verifying = vérification
fencing-fenced = neutralisé
fencing-failed = échec
fencing-unknown = inconnu
held-storm = suspendu : trop de fencings en cinq minutes
held-too-soon = suspendu : ce nœud vient d’être éteint
held-maintenance = suspendu : maintenance active
held-no-driver = suspendu : aucun dispositif ne peut l’éteindre
held-unknown = suspendu
power-on = allumé
power-off = éteint
power-unknown = état inconnu
cause-lost = ne répond plus
cause-unseen = jamais vu depuis que le quorum est atteint
cause-requested = sur demande
cause-stop-failed = une ressource ne s’arrête pas
cause-unknown = raison inconnue
proof-off = extinction vérifiée par { $level }
proof-answer = extinction annoncée par { $level }
proof-confirmed = confirmé par un opérateur
proof-watchdog = redémarré par son watchdog
proof-unknown = preuve inconnue
fencing-try = par { $level }, essai { $attempt }
fencing-by-whom = par { $by }
fencing-attempt = essai { $attempt }
fencing-why = « { $why } »
fencing-next = suite dans { $time }
fencing-watchdog = redémarrage par son watchdog d’ici { $time }
fencing-switching-on = allumage en cours
fencing-excused = arrêté normalement
happened-suspected = fencing demandé
happened-held = suspendu
happened-begun = extinction en cours
happened-try-failed = échec d’un essai
happened-failed = échec à tous les niveaux
happened-handed-over = repris par { $actor }
happened-fenced = neutralisé
happened-returned = de nouveau membre
happened-switch-on = allumage demandé
happened-switched-on = allumé
happened-switch-on-failed = échec de l’allumage
storm = { $begun } sur { $limit } en cinq minutes
watchdog-runs = { $device }, délai { $time }
watchdog-resets = { $device } n’est plus alimenté : redémarrage de ce nœud dans { $time }
watchdog-rests = { $device } inactif
fencing-alert = Test de { $by } : { $level } ne peut pas éteindre { $node } : { $why }
stonith-on = Le fencing est actif.
stonith-off = Le fencing est inactif.
stonith-off-next = Pour le mettre en place : sfha stonith setup
stonith-dry-run = Fencing en simulation : les décisions sont prises, aucun nœud n’est éteint.
stonith-test-failed = { $count ->
    [one] { $count } test a échoué.
   *[other] { $count } tests ont échoué.
}
setup-failed-next = Rien n’a été écrit. Corrigez et recommencez, ou forcez l’écriture : --force
stonith-test-failed-next = Corrigez, puis : sfha stonith test
stonith-ha-managed = La HA de Proxmox gère { $node } : son fencing prend jusqu’à 20 s de plus.
stonith-ha-managed-next = Sur un hôte Proxmox : ha-manager set { $name } --state ignored
stonith-nothing-to-test = Aucun dispositif de fencing à tester.
no-stonith-history = Aucun fencing.
fact-levels = Niveaux
fact-storm = Limite
fact-watchdog = Watchdog
col-levels = NIVEAUX
col-level = NIVEAU
col-detail = DÉTAIL
col-when = QUAND
col-what = QUOI
plan = { $node } serait éteint par { $actor }, avec { $levels }, après { $delay }.
plan-nobody = Aucun dispositif ne peut éteindre { $node }.
plan-held = { $why }.
done-fence = { $node } est neutralisé ({ $how }).
done-unfence-begun = Allumage de { $node } en cours ; suite dans la vue Fencing.
done-unfence = Allumage de { $node } en cours ; suite avec « sfha stonith status ».
done-stonith-confirm = Extinction de { $node } confirmée ; ses ressources peuvent être reprises.
ask-fence = Éteindre { $node } de force ? Les traitements en cours seront perdus.
ask-unfence = Allumer { $node } ?
ask-stonith-confirm =
    Vous confirmez que { $node } est éteint. S’il tourne encore, une VIP peut être active
    sur deux machines, et des données corrompues. Constatez-le d’abord vous-même.
ask-again = Réponse invalide.
ask-typed = Pour confirmer, tapez le nom du nœud ({ $name }) :
cmd-stonith = Gérer le fencing
cmd-stonith-status = Afficher l’état du fencing
cmd-stonith-fence = Éteindre un nœud et vérifier son extinction
cmd-stonith-unfence = Allumer un nœud
cmd-stonith-confirm = Confirmer qu’un nœud est éteint, après l’avoir constaté
cmd-stonith-history = Afficher l’historique du fencing
cmd-stonith-test = Tester le fencing, sans rien éteindre
cmd-stonith-setup = Mettre en place le fencing, avec un test sans extinction
arg-stonith-node = Nom du nœud
arg-stonith-reason = Raison, gardée dans l’historique
arg-stonith-dry-run = Afficher les actions sans les exécuter
arg-stonith-limit = Nombre maximal de lignes, les dernières
arg-setup-provider = proxmox, webhook, watchdog ou un agent (fence_ipmilan…)
arg-setup-url = URL de l’API Proxmox (répétable), ou URL d’extinction
arg-setup-unfence-url = URL d’allumage du webhook
arg-setup-status-url = URL d’état du webhook (allumé ou éteint)
arg-setup-token-id = Jeton Proxmox, comme { $example }
arg-setup-secret-file = Fichier du secret ; « - » : entrée standard
arg-setup-fingerprint = Empreinte SHA-256 ; plusieurs : séparées par des virgules
arg-setup-ca-file = Fichier des autorités de confiance
arg-setup-option = Paramètre de l’agent, non secret
arg-setup-node = Machine (qemu/101, lxc/101), prise ou paramètres du nœud
arg-setup-add = Ajouter un niveau au lieu de remplacer les actuels
arg-setup-watchdog = Ajouter le watchdog des nœuds comme dernier niveau
arg-setup-answer-is-proof = Le succès du webhook d’extinction prouve l’extinction
arg-setup-force = Écrire même si le test échoue
arg-setup-dry-run = Tester sans rien écrire
setup-missing = Option manquante : { $option }.
setup-next = Sur un terminal, « sfha stonith setup » pose les questions. Toutes les options : sfha stonith setup --help
setup-providers = proxmox : un cluster Proxmox VE. webhook : une URL. fence_… : un agent. watchdog : redémarrage du nœud par lui-même.
setup-provider = Dispositif de fencing :
setup-proxmox-url = URL de l’API de Proxmox (https://HÔTE:8006) :
setup-token-id = Jeton ({ $example }) :
setup-fingerprint = Empreinte SHA-256 du certificat (vide : affichée, à comparer) :
setup-fence-url = URL d’extinction ({ $node } y remplace le nom du nœud) :
setup-status-url = URL d’état, allumé ou éteint (vide : aucune) :
setup-options = Paramètres de l’agent, NOM=VALEUR, séparés par des espaces :
setup-guest = Machine de { $node } (qemu/ID ou lxc/ID ; vide : aucune) :
setup-plug = Prise ou paramètres de { $node } (vide : aucun) :
setup-secret = Secret (vide : déjà dans son fichier) :
setup-certificate =
    Certificat de { $endpoint } : autorité inconnue de ce système.
    Son empreinte SHA-256 :
      { $fingerprint }
    Comparez-la avec « pvenode cert info » (pve-ssl.pem) sur cet hôte. Est-ce la même ?
setup-plan = Réglages à écrire :
setup-plan-level = Extinction des nœuds par : { $levels }
setup-plan-node = { $node } : { $how }
setup-plan-trust = Certificat : { $trust ->
        [fingerprint] vérifié par cette empreinte
        [authority] signé par l’autorité indiquée
       *[system] signé par une autorité de ce système
    }
setup-plan-secret = Secret : { $path } (mode 600), sur ce nœud
setup-write = Écrire ces réglages pour tout le cluster ?
setup-tested = Test terminé, rien n’a été écrit.
setup-done = Le fencing est en place sur tous les nœuds.
setup-unproven =
    Sans URL d’état, rien ne prouve qu’un nœud est éteint : ses ressources restent
    arrêtées jusqu’à « sfha stonith confirm ».
setup-unproven-next = Si le succès de l’URL d’extinction suffit : sfha stonith setup --answer-is-proof
setup-answer-is-proof = Le succès de l’URL d’extinction prouve-t-il que le nœud est éteint ?
setup-gap-proxmox =
    Seul, Proxmox ne peut ni éteindre une machine pendant sa sauvegarde, ni confirmer
    son extinction si son hôte est en panne : les ressources restent alors arrêtées
    jusqu’à votre confirmation.
setup-gap-host =
    { $level } ne peut pas répondre si l’hôte du nœud n’a plus de courant : les
    ressources restent alors arrêtées jusqu’à votre confirmation.
setup-gap-device =
    Si { $level } ne répond pas, les ressources d’un nœud perdu restent arrêtées
    jusqu’à votre confirmation.
setup-gap-next-watchdog =
    Ajoutez un second niveau, le watchdog matériel :
      sfha stonith setup --provider watchdog --add
setup-gap-next-device =
    Ajoutez un second dispositif, par exemple une carte de gestion :
      sfha stonith setup --provider fence_ipmilan --add
setup-second = Second niveau (un agent comme fence_ipmilan ; vide : aucun) :
setup-second-watchdog = Second niveau (watchdog, présent ici, ou fence_… ; vide : aucun) :
setup-other-nodes = Le secret n’est que sur ce nœud. Copiez { $path } (mode 600) sur les autres. Puis, sur chacun : sfha stonith test
outlook-title = En cas d’autre panne au même moment
outlook = { $what } : { $then } ({ $nodes })
outlook-host = Hôte sans courant
outlook-device = Dispositif sans réponse
outlook-lock = Machine verrouillée
outlook-other = Autre panne
outlook-freed = reprise par { $level }
outlook-freed-after = reprise par { $level } après { $time }
outlook-stopped = arrêt jusqu’à votre confirmation
concern-fencing-failed = Échec du fencing : { $names }. Éteignez à la main, puis : sfha stonith confirm NŒUD
concern-fencing-storm = Trop de fencings en cinq minutes : les suivants sont suspendus.
concern-fencing-alert = Test de fencing en échec pour { $names } : « sfha stonith status ».
concern-fencing-dry-run = Fencing en simulation : aucun nœud ne serait éteint.
concern-watchdog = Redémarrage de ce nœud par son watchdog dans { $time }.
wizard-setup = Mettre en place le fencing
about-setup = Le fencing éteint un nœud perdu. Le dispositif est testé, sans rien éteindre, avant l’écriture.
provider-proxmox = Proxmox VE
provider-webhook = Webhook (une URL)
provider-agent = Agent fence_…
provider-watchdog = Watchdog seul
field-provider = Dispositif
field-api-url = URL de l’API
field-token-id = Jeton
field-secret = Secret
field-fingerprint = Empreinte
field-fence-url = URL d’extinction
field-status-url = URL d’état
field-unfence-url = URL d’allumage
field-program = Agent
field-options = Paramètres
hint-api-url = https://HÔTE:8006 ; pas une VIP de ce cluster.
hint-token-id = Utilisateur, royaume et nom, comme { $example }.
hint-secret = Secret du jeton. Vide : déjà dans son fichier.
hint-secret-headers = Un en-tête secret : nom, deux-points, valeur. Vide : aucun.
hint-secret-options = Paramètres secrets, « nom=valeur ». Vide : aucun.
hint-fingerprint = SHA-256 du certificat. Vide : affichée, à comparer.
hint-fingerprint-found = Certificat de { $endpoint } : autorité inconnue. Comparez avec « pvenode cert info » sur cet hôte, puis continuez : { $fingerprint }
hint-fence-url = { $node } y remplace le nom du nœud.
hint-status-url = Répond « on » ou « off ». Sans elle, l’extinction n’est pas vérifiée.
field-answer-is-proof = Succès = preuve
hint-answer-is-proof = Sans URL d’état ni preuve, les ressources restent arrêtées.
field-second = Watchdog aussi
hint-second = Libère les ressources si le dispositif est en panne.
hint-unfence-url = Facultative.
hint-program = Un agent de fence-agents, comme fence_ipmilan.
hint-options = NOM=VALEUR, séparés par des espaces, sans secret.
hint-guest = Machine de ce nœud : qemu/101 ou lxc/101.
hint-plug = Prise de ce nœud, ou NOM=VALEUR.
wrong-https = L’URL de l’API commence par https://.
wrong-url = Une URL commence par https:// ou http://.
wrong-token-id = Un jeton s’écrit comme { $example }.
wrong-fingerprint = Une empreinte SHA-256 a 64 chiffres hexadécimaux.
wrong-program = Le nom d’un agent commence par fence_.
wrong-guest = qemu/ ou lxc/, puis le numéro de la machine.
plan-setup-test = { $level } répond pour { $node } : { $power }.
plan-setup = Ensuite, un nœud perdu sera éteint avant toute reprise de ses ressources.
setup-failed = { $node } par { $level } : { $why }
setup-mend = Rien n’a été écrit. Entrée : revenir aux réponses. Pour écrire malgré tout : sfha stonith setup --force
key-setup = mettre en place
wizard-fence = Éteindre un nœud
wizard-unfence = Allumer un nœud
wizard-confirm = Confirmer qu’un nœud est éteint
about-fence = Le fencing coupe l’alimentation du nœud, puis vérifie son extinction.
about-unfence = Allume un nœud éteint.
about-confirm = À utiliser si le fencing a échoué et que vous avez éteint le nœud à la main.
plan-fence = { $node } sera éteint de force ({ $levels }). Les traitements en cours seront perdus.
plan-unfence = { $node } sera allumé.
plan-confirm-seen = Constatez d’abord vous-même que { $node } est éteint.
plan-confirm-twice = S’il tourne encore, une VIP sera active sur deux machines.
plan-confirm = Les ressources de { $node } pourront être reprises.
done-fence-begun = Extinction de { $node } en cours ; suite dans la vue Fencing.
key-fence = éteindre
key-cleanup = relancer
key-confirm-off = confirmer éteint
key-unfence = allumer
fencing-node = { $node } : { $why }

## sfha report, backup, restore, import

cmd-report = Créer une archive de diagnostic, sans secrets
cmd-backup = Sauvegarder ce nœud et son cluster, clés comprises
cmd-restore = Restaurer ce nœud depuis une sauvegarde
cmd-import = Convertir la configuration d’un autre programme
arg-report-file = Fichier à écrire [défaut : sfha-report-DATE.tar.gz]
arg-backup-file = Fichier à créer
arg-restore-file = Sauvegarde à restaurer
arg-restore-alone = Continuer seul : les autres nœuds sont perdus
arg-import-program = Programme d’origine
arg-import-config-id = Nom pour les lignes « @ » [défaut : nom d’hôte]
arg-import-file = Son fichier, comme /etc/keepalived/keepalived.conf
done-report = Archive créée : { $path }. Relisez-la avant l’envoi : elle contient les adresses et les noms de vos machines.
done-backup = { $node }, du cluster { $cluster }, est sauvegardé dans { $path }.
done-backup-left-out = Fichiers hors de /etc/sfha, non sauvegardés : { $paths }. Copiez-les vous-même.
done-backup-secret = Ce fichier contient les clés secrètes du nœud et donne accès au cluster. Gardez-le chiffré, ailleurs que sur ce nœud.
ask-restore = Restaurer { $path } ? La configuration actuelle de ce nœud sera remplacée.
ask-restore-alone = Créer un cluster d’un seul nœud depuis { $path } ? Si un autre nœud tourne encore, les VIP seront actives deux fois.
done-restored = { $node } est restauré dans le cluster { $cluster }, et le démon est lancé.
done-restored-next = Il attend les autres nœuds ; suivez le quorum avec sfha status.
done-restored-alone = Il est seul. Sur chaque machine qui revient, effacez l’ancien cluster (sfha leave --force), puis : sfha join, avec un jeton de sfha mesh token
done-imported = { $vips ->
        [one] { $vips } VIP
       *[other] { $vips } VIP
    } et { $checks ->
        [one] { $checks } contrôle
       *[other] { $checks } contrôles
    } convertis. Copiez ces sections dans /etc/sfha/config.yml, puis : sfha config-check et sfha reload.
done-imported-nothing = Aucune conversion : ce fichier n’a ni adresse ni contrôle utilisable.
done-imported-unread = Lignes non comprises (le résultat peut être incomplet) :
done-imported-traffic = Trafic que sfha ne prendra pas en charge :
done-imported-failover = Pannes qui ne feront plus basculer de VIP :
done-imported-behaviour = Différences à vérifier :
done-imported-endless = Cherchez un fichier qui s’inclut lui-même, une variable récursive ou un ~SEQ trop long.
done-imported-more = et { $count } de plus (liste complète avec --json)
done-imported-rest = Inutile avec sfha : { $names }.
import-missing-brace = Il manque une accolade fermante dans ce bloc. Ajoutez-la, puis relancez l’import.
import-extra-brace = Cette accolade ne ferme aucun bloc : vérifiez les blocs précédents.
import-include = Fichier introuvable ou illisible. Lancez l’import en root, sur le serveur d’origine.
import-unknown-host = Aucune ligne « @ » ne désigne ce serveur. Choisissez-en un avec --config-id.
import-variable = Variable sans valeur. Définissez-la, ou importez le fichier produit par le modèle.
import-invalid = Valeur invalide, ignorée.
import-unknown = Directive inconnue dans ce bloc.
import-unknown-instance = Instance non définie dans ce fichier.
import-too-many = Limite dépassée : 256 VIP, 256 contrôles, 16 routes et 16 interfaces suivies par VIP.
import-static = Disparaît à l’arrêt de keepalived. Ajoutez-la à la configuration réseau du serveur.
import-load-balancing = Pas de répartition de charge dans sfha. Gardez IPVS ou HAProxy, comme service du cluster.
import-namespace = sfha n’ajoute les VIP que dans l’espace de noms réseau principal.
import-second-address = Seule la première adresse d’une ligne est lue, comme dans keepalived. Séparez-les.
import-routes = Impossible dans les « routes » d’une VIP. Confiez-la à un service lié à la VIP.
import-script-path = Programme introuvable : contrôle ignoré. Installez-le, ou donnez son chemin absolu.
import-sudo = sudo est impossible dans un contrôle : celui-ci est ignoré. Utilisez « user ».
import-unknown-script = Script ou processus non défini dans ce fichier.
import-tracking = sfha ne sait pas suivre cet état. Testez-le par un programme, dans « check » de la VIP.
import-server-address = Ce contrôle est commun aux nœuds : tous testeraient ce seul serveur. Utilisez plutôt 127.0.0.1.
import-script-missing = Converti, mais le programme manque sur cette machine. Installez-le sur tous les nœuds.
import-shell = Converti, mais lancé sans shell. Pour les tubes et redirections, utilisez /bin/sh -c.
import-hook = N’est plus lancé. Utilisez un service lié à la VIP, ou un hook sur « role-changed ».
import-monitoring = Ni e-mail, ni SNMP, ni D-Bus par défaut. Réglez « hooks » ou « metrics » sur chaque nœud.
import-virtual-mac = Pas d’interface virtuelle : la VIP prend l’adresse MAC du nœud. Vérifiez le pare-feu.
import-other-node = Ligne d’un autre serveur, ignorée. Avec sfha, une VIP a les mêmes réglages partout.
import-priority = Pour que la VIP revienne sur son nœud principal, indiquez ce nœud dans « prefer ».
import-preferred = Avec « state MASTER », la VIP revient sur ce nœud. Retirez « prefer » pour l’éviter.
import-weight = Les contrôles n’ont pas de poids : un échec fait basculer la VIP.
import-stays-up = En cas d’échec partout, la VIP reste active. Pour l’éviter, réglez « when_unhealthy » sur « nowhere ».
import-untracked = Aucune VIP n’utilise ce script. sfha le lance et affiche son résultat ; retirez-le au besoin.
import-route-source = Convertie, avec la VIP comme adresse source.
import-netmask = Convertie avec ce masque. keepalived l’ignore et utilise /32.
import-grouped = Ajoutée au groupe. keepalived ne le fait que pour les noms placés dans « group ».
import-duplicate = Adresse ou nom en double : le premier est utilisé.
import-unsupported = Option sans équivalent dans sfha ; le reste est converti.
import-failback = Sans « prefer », une VIP reste où elle est au retour d’un autre nœud.
import-not-needed = Inutile : sfha le fait automatiquement, ou autrement.

## sfha simulate

cmd-simulate = Simuler des événements, sans rien changer
value-event = ÉVÉNEMENT
arg-events = Événements simulés l’un après l’autre
simulate-events =
    Événements :
      node-lost:NŒUD        le nœud s’éteint ou ne répond plus
      site-lost:SITE        tous les nœuds du site tombent en même temps
      node-back:NŒUD        il revient, avec son démon
      daemon-dead:NŒUD      son démon s’arrête et n’est pas relancé
      quorum-lost           tous les nœuds perdent le quorum
      standby:NŒUD, unstandby:NŒUD
      failover[:NŒUD]       les ressources du leader basculent
      failover:from=NŒUD,to=NŒUD,name=NOM
      maintenance:on|off[:NOM]
      service-stop:NOM, service-start:NOM
      service-failed:NOM    l’unité du service tombe en échec
      check-failed:NOM      le contrôle échoue ; sans service, sur le leader
      link-lost:NŒUD[:IFACE]  ses VIP perdent ce lien ; par défaut, tous
      gateway-lost:NŒUD     il n’atteint plus les passerelles des VIP
      partition:A,B/C       A et B d’un côté, C de l’autre
      vip-add:NOM=IP/PRÉFIXE, vip-remove:NOM
      service-add:NOM=UNITÉ[,with=NOM], service-remove:NOM
      node-remove:NŒUD      il est retiré définitivement
      fence:NŒUD            il est éteint, si le fencing est en place
      unfence:NŒUD          il est rallumé
      confirm:NŒUD          un opérateur confirme qu’il est éteint
    Chaque événement commence une fois le précédent terminé.
simulate-seen = Simulation vue de { $node } : rien n’est changé. Les durées sont des maximums.
simulate-standing = Leader { $leader } ; quorum sur { $nodes }.
simulate-no-quorum = Aucun nœud n’a le quorum.
simulate-nothing = Aucune bascule.
simulate-refused = Refusé : { $why }
simulate-unsettled = Le cluster n’est toujours pas stable après une demi-heure.
simulate-col-from = DE
simulate-col-to = VERS
simulate-col-within = DÉLAI MAX.
simulate-because = { $name } : { $why }
simulate-two-holders = { $name } : actif sur deux nœuds à la fois, faute de fencing.
simulate-why-removed = retrait.
simulate-why-no-quorum = pas de quorum.
simulate-why-maintenance = bascules suspendues par la maintenance.
simulate-why-stopped = arrêté par un opérateur.
simulate-why-no-candidate = aucun nœud disponible.
simulate-why-stuck = son nœud n’arrive pas à l’arrêter.
simulate-why-not-harmless = son nœud est perdu, mais pas neutralisé.
simulate-why-apart = aucun nœud sans { $names }.
simulate-why-waits = attente de { $first }.
simulate-wait-detection = détection { $time }
simulate-wait-takeover = attente du nœud perdu { $time }
simulate-wait-fencing = fencing { $time }
simulate-wait-stop = arrêt { $time }
simulate-wait-start = démarrage { $time }
simulate-wait-order = ordre de démarrage { $time }
simulate-wait-agreement = synchronisation { $time }

## Hébergeurs, DNS et BGP

cmd-vip-test = Tester l’hébergeur d’une VIP sans rien basculer
cmd-profile = Changer le délai de détection des pannes
arg-new-profile = Nouveau profil ; wan pour plusieurs sites
done-profile = Le cluster passe au profil { $name }.
arg-vip-via = Routage : hetzner-cloud, ovh, aws, dns, bgp… [défaut : lan]
arg-vip-secret-file = Fichier des identifiants ; - pour l’entrée standard
arg-vip-server = Identifiant d’un nœud chez l’hébergeur ; répétable
arg-vip-option = Réglage de l’hébergeur ; répétable
arg-vip-force = Ajouter la VIP sans tester l’hébergeur
value-node-id = NŒUD=ID
value-key-value = CLÉ=VALEUR
value-not-site = nom sans espace ni accent attendu, comme paris-1
value-not-via = les valeurs possibles sont { $names }
vip-bad-address = Adresse « { $value } » invalide : { $why }.
vip-unconfirmed = à confirmer
col-server = SERVEUR
pair-carrier = Routage
problem-carrier-failed = non routée par l’hébergeur
ask-carrier-secret = { $driver }, { $part } (Entrée : utiliser le fichier de ce nœud) :
carrier-waiting = Routage par { $driver } en cours…
carrier-copy = Copiez /etc/sfha/{ $via }.token (mode 600) sur les autres nœuds. Puis : sfha vip test { $name }
carrier-none = La VIP { $name } ne dépend d’aucun hébergeur ({ $driver }) : rien à tester.
carrier-untested = Aucun résultat pour { $node } : il est hors ligne, ou en pleine bascule. Réessayez plus tard.
carrier-no-result = aucun résultat
carrier-works = accès vérifié
carrier-works-here = accès vérifié ; l’adresse est routée ici
carrier-state = VIP { $name } : { $state ->
        [here] { $driver } la route vers { $node }.
        [moving] { $driver } est en train de la basculer vers { $node }.
        [elsewhere] { $driver } ne la route pas vers { $node }.
       *[unknown] { $driver } n’a pas confirmé son routage vers { $node }.
    }
carrier-error = { $kind ->
        [setting] réglage absent ou inutilisable
        [credentials] identifiants absents ou inutilisables
        [denied] accès refusé
        [no-such-address] adresse inconnue
        [no-such-server] serveur inconnu
        [refused] bascule refusée
        [locked] une autre opération est en cours
        [rate-limited] trop de requêtes
        [not-done] bascule acceptée mais non effectuée
       *[unreachable] aucune réponse exploitable
    }
carrier-remedy = { $kind ->
        [setting] Corrigez-le sous « providers » dans config.yml.
        [credentials] Ce fichier doit exister sur chaque nœud, en mode 600.
        [denied] Vérifiez les identifiants et leurs droits.
        [no-such-address] Vérifiez que l’adresse appartient à ce compte et à cette région.
        [no-such-server] Vérifiez l’identifiant du nœud sous « servers ».
        [rate-limited] Augmentez « recheck », ou réservez des identifiants à sfha.
        [unreachable] Vérifiez le réseau de ce nœud et l’état de l’hébergeur.
       *[other] Vérifiez l’adresse dans la console de l’hébergeur.
    }
event-carrier-moved = VIP { $name } routée vers { $node } par { $driver } en { $time }.
event-carrier-diverted = VIP { $name } : { $to ->
        [no-value] { $driver } ne la routait plus vers { $node }.
       *[other] { $driver } la routait vers { $to } au lieu de { $node }.
    }
event-carrier-failed = VIP { $name }, routage impossible depuis { $node } : { $why }.
event-carrier-recovered = VIP { $name } : { $node } a de nouveau accès à { $driver }.
error-carrier-failed = { $node } ne peut pas utiliser { $driver } : { $carrier_error }.
    .bare = Un nœud n’a pas accès à l’hébergeur.
    .next = { $remedy }
error-needs-all-nodes = Ce changement exige tous les nœuds. Absents : { $nodes }.
    .bare = Ce changement exige tous les nœuds.
    .next = Attendez leur retour, ou retirez-les du cluster : sfha nodes
doctor-carrier = VIP { $name } : tous les membres ont accès à { $driver }.
doctor-carrier-failed = VIP { $name }, { $node } ne peut pas utiliser { $driver } : { $carrier_error }.
    .why = En cas de panne, ce nœud ne pourrait pas reprendre la VIP.
    .next = { $remedy } Puis : sfha vip test { $name }
finding-provider-needs = { $kind } exige le réglage « { $name } ».
    .next = Ajoutez-le sous « providers », ou passez-le à « sfha vip add » avec --option ou --server.
finding-needs-group = { $kind } bascule { $names } ensemble : sur des nœuds différents, ces VIP se disputent le trafic.
    .next = Réunissez-les dans une contrainte « group », avec « ordered » à false.
finding-needs-apart = { $kind } ne route vers un serveur qu’une seule des VIP { $names }.
    .next = Séparez-les par une contrainte « apart ».
finding-duplicate-server = Deux nœuds ont l’identifiant « { $value } ».
    .next = Donnez à chaque nœud l’identifiant de son propre serveur.
wizard-vip-add-via = Ajouter une VIP publique
about-vip-add-via = Un hébergeur, le DNS ou BGP dirige les clients vers le nœud qui détient la VIP.
plan-vip-add-via = { $driver } dirigera le trafic de { $address } vers un nœud de ce cluster.
field-record = Nom DNS
hint-record = Par exemple www.example.org
hint-public-ip = Par exemple 203.0.113.7
hint-carrier-secret = Vide : utiliser le fichier de ce nœud
hint-carrier-option = Voir « Hébergeurs » dans la documentation
hint-carrier-server = { $via ->
        [ovh] Nom de service de ce serveur
       *[other] Adresse IP publique de ce serveur
    }
wrong-record = Ce n’est pas un nom DNS.

## Services répliqués

copy-line = { $name } sur { $node } : { $state }.
copy-state = { $state ->
        [primary] primaire
        [following] réplica
        [waiting] réplica sans primaire
        [starting] démarrage
        [stopped] arrêté
        [outdated] à reconstruire
        [rebuilding] reconstruction
        [foreign] autres données
        [failed] en échec
       *[unknown] sans réponse
    }
copy-in-sync = à jour
copy-first = en attente de sa première copie complète
copy-async = asynchrone
copy-behind = prendrait le relais sans les dernières écritures
copy-stale = { $since ->
        [none] pas à jour
       *[other] plus à jour depuis { $since }
    }
copy-lag = retard de { $time }
copy-replay-late = complet, mais sans reprise immédiate possible
copy-replay-lag = rejeu en retard de { $time }
copy-pending = { $task ->
        [rebuild] reconstruction demandée
       *[restart] redémarrage demandé
    }
copy-warning = { $name } sur { $nodes } : { $code ->
        [restart-pending] redémarrage en attente pour { $names }. Lancez : sfha service restart { $name } --all-copies
        [lowering-pending] redémarrage en attente pour réduire { $names }. Lancez : sfha service restart { $name } --all-copies
        [old-program] redémarrage en attente, { $names } a été mis à jour. Lancez : sfha service restart { $name } --all-copies
        [other-settings] réglages différents de ceux du primaire : { $names }. Modifiez-les sur tous les nœuds, ou placez un réglage propre à un nœud dans conf.d/node.conf.
        [bad-lines] le serveur ne pourrait plus démarrer ou répliquer. Corrigez { $names }.
        [disabled-lines] sfha a mis en commentaire des lignes qui bloquaient ses réglages. Corrigez ou supprimez { $names }.
        [missing-files] fichiers manquants : { $names }. Installez-les.
        [unsafe-commits] une bascule peut perdre les transactions de { $names }. Rétablissez leur synchronous_commit.
        [tablespaces] des tablespaces empêchent toute reconstruction : { $names }. Déplacez leurs données, puis supprimez-les.
        [slots] slots de réplication perdus en cas de bascule : { $names }. Recréez-les ensuite.
        [other-collation] les index de { $names } ont été construits avec une autre version de glibc ou d’ICU, et peuvent donner des résultats faux. Installez le même système sur tous les nœuds, puis lancez REINDEX et ALTER DATABASE NOM REFRESH COLLATION VERSION.
        [old-dump] Redis est reparti de son fichier RDB du { $names } ; les écritures ultérieures sont perdues. Pour l’éviter, réglez appendonly yes.
        [slow-save] un arrêt risque d’interrompre l’enregistrement des données. Portez stop_timeout à { $names }.
        [low-space] le disque de { $names } est plein ou presque. Libérez de l’espace.
        [other-port] le port { $names } n’est pas celui qu’utilisent les copies. Rétablissez l’ancien, ou retirez le service puis ajoutez-le de nouveau.
        [archive-fails] l’archivage est bloqué sur { $names }, et le disque va se remplir. Vérifiez archive_command.
        [volume-filling] le volume est plein à au moins { $names } %. Agrandissez-le : sfha volume grow { $name } TAILLE
        [volume-fails] { $names }.
        [open-parents] tous les utilisateurs peuvent accéder aux fichiers situés sous { $names }. Donnez à ces dossiers le propriétaire et les droits qu’ils ont sur le primaire.
        [old-files] ces conteneurs ou programmes voient encore d’anciens fichiers, et non ceux du volume. Redémarrez-les : { $names }
        [subvolumes] les sous-volumes de { $names } ne sont pas répliqués. Remplacez-les par des dossiers ordinaires.
        [other-owners] le service n’y aurait pas accès à ses fichiers. Donnez à ces utilisateurs l’UID du primaire : { $names }
        [differs] l’instantané { $names } ne correspond pas à celui du primaire. Une copie complète le remplace.
       *[other] { $code } { $names }
    }
operation = { $kind ->
        [add] Ajout de { $name }
        [remove] Retrait de { $name }
        [restore] Restauration de { $name }
        [drill] Exercice de bascule
        [grow] Agrandissement du volume de { $name }
        [restart-copies] Redémarrage des copies de { $name }
       *[other] Opération « { $kind } » sur { $name }
    }
operation-step = { $step ->
        [move] un groupe passe sur { $nodes }
        [observe] le groupe doit continuer à fonctionner sur { $nodes }
        [return] le groupe revient sur { $nodes }
        [queued] en attente de son tour
        [address] dernière étape, dès que son éventuelle VIP est active
        [precopy] copie des fichiers sur { $nodes }, application en marche
        [import] application arrêtée, le temps que { $nodes } copie le reste et attende les fichiers ouverts
        [replicate] envoi des données aux autres nœuds
        [hand-back] ses données ne sont pas encore restituées sur { $nodes }
        [resume] { $nodes } démarre le projet sans sfha, une fois ses fichiers restitués
        [grow] en attente de { $nodes }
        [stop] arrêt du service sur { $nodes }
        [restore] retour à l’instantané sur { $nodes }
        [start] démarrage du service sur { $nodes }
        [settings] transmission des réglages aux réplicas
        [restart-replica] le réplica redémarre sur { $nodes }
        [move-primary] le primaire bascule pour que { $nodes } puisse redémarrer
        [restart-primary] le primaire redémarre sur { $nodes }
        [catch-up] les copies se remettent à jour
       *[other] { $step }
    }
operation-progress = { $percent ->
        [no-value] { $title } : { $step }.
       *[other] { $title } : { $step } ({ $percent } %).
    }
operation-failed = { $title } : échec. { $problem ->
        [refused] Une étape a été refusée.
        [cancelled] Une commande d’un opérateur a annulé l’opération.
        [trial-failed] La reprise par { $nodes } n’est pas prouvée.
        [not-returned] Le groupe n’a pas repris sur { $nodes }. Pour voir où il est : sfha status
        [no-dependency] Un service dont il dépend ne tourne pas. L’application continue sans sfha.
        [not-imported] L’import des fichiers a échoué sur { $nodes }. Le service est retiré, et l’application continue sans sfha.
        [not-resumed] Le service est retiré, mais { $nodes } a été perdu avant d’avoir démarré le projet. Démarrez-le sur ce nœud avec Compose.
        [not-converted] Les services des projets sont retirés, mais le service docker n’a pas pu être ajouté : les projets tournent sur { $nodes } sans sfha. Quand tous les nœuds seront en ligne, lancez-y : sfha protect
        [no-address] Aucun nœud n’a pu porter la VIP.
        [not-stopped] Le service ne s’est pas arrêté sur { $nodes }. Ses fichiers sont inchangés.
        [primary-lost] La copie de { $nodes } a été perdue ou remplacée entre-temps. Les fichiers sont inchangés ; choisissez de nouveau un instantané.
        [unconfirmed] L’opération a été interrompue sur { $nodes }. Le service a soit tous les fichiers restaurés, soit aucun : vérifiez-le.
        [bad-settings] La copie de { $nodes } ne fonctionnerait plus après un redémarrage. Corrigez d’abord les réglages que signale sfha status.
        [settings-missing] { $nodes } n’a pas confirmé les réglages du primaire. Cherchez-y une requête longue ou un rejeu suspendu.
        [copy-down] La copie de { $nodes } n’est pas revenue à jour. Aucune autre copie n’a été redémarrée.
       *[other] { $problem }
    }
operation-goes-on = Le cluster mène l’opération à son terme, même si vous vous déconnectez.
operation-unknown = Ce nœud ignore comment s’est terminée l’opération sur { $name }.
operation-unknown-next = Sur un autre nœud, lancez sfha status et sfha history.
copy-progress = Copie vers { $node } : { $percent } %.
copy-again = La copie vers { $node } recommence. Si cela se répète, le primaire supprime peut-être son journal trop tôt : augmentez wal_keep_size.
copy-accept-loss = Si aucune copie à jour ne peut revenir, renoncez aux dernières écritures : sfha failover { $name } --to NŒUD --accept-loss
copy-replace = Pour mettre de côté les données de { $node } et copier celles du primaire : sfha service rebuild { $name } { $node }
copy-damaged = Si les données de { $node } sont endommagées : sfha service rebuild { $name } { $node }
copy-kept = Anciennes données de { $name } conservées sur { $node } : { $paths }
copy-kept-next = Elles peuvent contenir des écritures absentes du primaire. Pour les lire : /usr/share/doc/sfha/docs/fr/bases-de-donnees.md, « Données conservées »
copies-missing = { $name } est configuré, mais ses copies ne sont pas toutes prêtes.
copies-missing-next = Le cluster continue ses tentatives. Pour les suivre : sfha service list
driver-problem = { $problem ->
        [not-installed] serveur non installé, ou instance inconnue ; installez-le, ou omettez ce nœud dans « only »
        [not-running] le serveur ne tourne pas
        [timed-out] délai de réponse dépassé
        [killed] le pilote a été tué
        [stop-failed] impossible d’arrêter le serveur
        [bad-position] le pilote doit afficher IDENTITÉ NOMBRE
        [hung] le serveur tourne, mais ne répond plus
        [recovering] rejeu du journal en cours
        [damaged-log] sa promotion n’a pas pu rejouer tout le WAL reçu ; vérifiez son disque
        [replay-paused] rejeu en pause ; exécutez-y SELECT pg_wal_replay_resume()
        [no-locale] une base a besoin de la locale { $names } ; installez-la sur ce nœud avec dpkg-reconfigure locales
        [old-kernel] les volumes demandent Linux 6.1 ou ultérieur
        [no-btrfs] le noyau n’a pas btrfs, comme sous Red Hat et dans bien des conteneurs
        [no-btrfs-progs] installez btrfs-progs
        [no-loop-devices] cet hôte n’a pas de périphériques loop, comme sous LXC ; prenez une machine virtuelle ou physique
        [bad-folder] un dossier est un point de montage, en contient un, ou passe par un lien symbolique ; prenez un sous-dossier ordinaire
        [disk-full] le disque est trop petit ; libérez de la place ou choisissez une taille moindre
        [expired] cet instantané a expiré ; choisissez-en un autre dans sfha volume list
        [new-folder] le service redémarre pour achever la copie d’un nouveau dossier dans son volume
        [lacks-folder] attend le nouveau dossier { $names }, sans lequel le service n’y démarre pas
        [no-folder] les fichiers de { $names } ne sont pas sur ce nœud ; remettez-les en place, ou créez le dossier s’il doit être vide. Un service ne redémarre pas si tous ses dossiers sont vides
        [no-image] /var/lib/sfha-volumes/{ $names }.img est introuvable ; montez son disque ou, s’il est définitivement perdu, supprimez /var/lib/sfha/volumes/{ $names }.json pour obtenir une nouvelle copie
        [no-disk] { $names } n’est pas monté, et masquerait ensuite les fichiers ; montez-le, ou créez { $names }/.sfha-accept si ce disque ne doit plus revenir
        [folder-in-use] les anciens fichiers pourraient encore être modifiés par { $names } ; arrêtez ces programmes, ou quittez le dossier, le temps que sfha le remplace
        [folder-changed] un autre programme a écrit dans { $names } pendant l’import ; arrêtez-le, car l’application n’utilisera plus ce dossier
        [open-parent] un dossier parent admet des utilisateurs que l’original refuse, et les fichiers restent donc masqués sur ce nœud ; donnez-lui le propriétaire, le mode et les ACL de l’original : { $names }
        [no-room] le disque manque de place pour remettre les fichiers dans des dossiers ordinaires ; libérez de l’espace pour { $names }
        [disk-stalled] le disque de ses données ne répond plus ; consultez dmesg sur ce nœud. La copie repartira avec le disque
        [disk-error] le disque de /var/lib/sfha-volumes est plein ou a refusé une écriture ; consultez df et dmesg sur ce nœud. sfha remontera le volume dès qu’aucun programme ne l’utilisera
        [primary-unreadable] le primaire ne peut pas lire son volume : { $names }. Les copies sont intactes ; consultez dmesg sur le primaire, et supprimez ou remplacez le fichier endommagé
        [no-room-for-copy] une nouvelle copie ne tient pas à côté de l’ancienne ; agrandissez le volume avec sfha volume grow, ou abandonnez l’ancienne avec sfha service rebuild
        [volume-full] le volume est plein ; agrandissez-le avec sfha volume grow
        [no-project] Docker ne répond pas, ne peut pas lire le projet, ou il manque une image
        [upgrading] mise à jour du paquet en cours ; si cela dure, terminez-la
        [not-connected] pas de connexion au primaire
        [receiving] réception des données en cours
        [incomplete] données incomplètes
        [saving] enregistrement des données avant la reconstruction ; si cela dure, vérifiez l’espace disque
        [no-space] espace disque insuffisant ; une nouvelle copie demande la taille de la base, plus 256 Mo. Libérez de la place, ou déplacez le répertoire de données de cette copie sur un autre disque
        [other-data] ces données ne sont pas celles du service
        [is-replica] c’est le réplica d’un autre serveur ; promouvez-le d’abord
        [layout] les tablespaces ne sont pas pris en charge, ni un lien ou un point de montage comme répertoire de données ou pg_wal ; le répertoire parent doit appartenir à postgres
        [overridden] conservez include_dir (conf.d) et le hba_file par défaut, et retirez vos réglages de réplication (synchronous_standby_names, primary_*, recovery_min_apply_delay)
        [unsafe-settings] risque de perte d’écritures ; activez fsync, full_page_writes et synchronous_commit, avec max_wal_senders à 4 au moins
        [primary-refuses-login] connexion de sfha refusée, donc impossible d’écarter un réplica perdu ; vérifiez les verrous du catalogue, la limite de connexions, et « local all postgres peer » dans pg_hba.conf ou requirepass dans redis.conf
        [replica-refuses-login] connexion de sfha refusée, donc promotion impossible ; vérifiez la limite de connexions, et « local all postgres peer » dans pg_hba.conf ou requirepass dans redis.conf
        [local-only] Redis n’accepte que les clients locaux ; sur chaque nœud, ajoutez « bind * -::* » et « requirepass MOT_DE_PASSE » à /etc/redis/redis.conf, puis redémarrez-le
       *[other] { $problem }
    }
plan-database = { $unit } sur { $node } devient le primaire. Il redémarre une fois ; ensuite, seul sfha y autorise les écritures.
plan-postgresql = Il écoutera sur toutes les adresses et recevra le rôle sfha_replication, des lignes dans pg_hba.conf et le fichier conf.d/zz-sfha.conf. Sa configuration sera copiée sur les autres nœuds.
plan-redis = Sa réplication est asynchrone : une panne peut faire perdre les dernières écritures.
plan-copies = Sur { $nodes }, { $unit } est arrêté et remplacé par une copie. Les données en place sont mises de côté (*.sfha-old-DATE), maintenant et à chaque nouvelle copie.
plan-unlogged = Ces tables non journalisées seront vidées, maintenant et à chaque redémarrage ou bascule : { $names }
    Pour en conserver une, lancez d’abord : ALTER TABLE … SET LOGGED
plan-lenders = { $name } utilise des dossiers répliqués avec { $names }. Il ne tourne que si ces services tournent, et sur leur nœud.
plan-not-replicable = { $name } écrit dans { $names }, que sfha ne peut pas répliquer (disque distinct ou dossier système). Si le projet peut tourner sans ces fichiers sur un autre nœud, utilisez --exclude.
plan-local-data = Ces données restent sur un seul nœud ; après une panne, le projet attendrait ce nœud : { $names }
    Utilisez --replicate, ou un stockage partagé. Si c’est voulu : --local-data, ou local_data à true dans config.yml.
plan-local-data-meant = Données propres à chaque nœud : { $names }
plan-exposed = Un conteneur peut modifier les fichiers du projet via { $path }, et ainsi devenir root. sfha n’applique ces modifications qu’après « service restart » ou « service start » : relisez les fichiers avant, ou montez-les en lecture seule.
plan-writable = D’autres utilisateurs que root peuvent modifier { $path }. Ce projet leur permet de devenir root.
plan-last-holder = { $name } tournait en dernier sur { $node }, dont les données sont peut-être plus récentes. Pour les garder, ajoutez le service depuis { $node }.
plan-check-passes = Le contrôle de santé réussit sur { $node }.
plan-check-fails = Le contrôle de santé échoue sur { $node } : { $why }. Si cela persiste, le cluster le traitera comme une panne.
ask-database = Répliquer cette base ?
ask-rebuild = Remplacer les données de { $name } sur { $node } par une copie du primaire ? Elles seront mises de côté, sans être supprimées. Un volume à jour est d’abord comparé, et reste en place s’il est identique.
loss-of-folder = { $node } n’a pas reçu { $path }. Son propre dossier de ce nom le remplacera, et doit exister.
ask-accept-loss = { $since ->
        [async] La copie asynchrone de { $node } devient le primaire de { $name }. Les écritures qu’elle n’a pas reçues seront perdues.
        [none] Les données de { $node } deviennent celles de { $name }. Toute écriture peut y manquer, et il peut s’agir d’une autre base.
       *[other] La copie de { $node } devient le primaire de { $name }. Les écritures depuis { $since } peuvent être perdues.
    } Les autres copies qui diffèrent seront mises de côté.
done-released = Le dernier primaire tourne en serveur autonome. Les réplicas sont arrêtés et conservent leurs données.
concern-releasing = { $name } a été retiré, mais ses données ne sont pas encore restituées sur { $nodes }.
releasing-failed = Sur { $node } : { $problem }. Le cluster continue d’essayer.
done-resumed = Le projet tourne désormais sur { $node } sans sfha, avec ses propres règles de redémarrage.
released-anonymous = Les fichiers d’un volume anonyme sont dans le volume Docker { $name } ({ $folder }). Le fichier Compose ne le nomme pas : un nouveau conteneur démarrerait sans eux. Avant « docker compose down » ou un démarrage sur un autre nœud, déclarez-le dans ce fichier avec le nom { $name } (clé « name »), et montez-le à la place du volume anonyme.
released-docker = Docker exécute de nouveau ses conteneurs sans sfha, sur { $node ->
        [no-value] son dernier primaire
       *[other] { $node }
    }. Aucun autre nœud ne les exécute.
released-start = L’application est arrêtée. Pour la démarrer sans sfha, tapez sur { $node ->
        [no-value] son dernier primaire
       *[other] { $node }
    } : { $command }
left-volumes = Les dossiers répliqués de ce nœud seront vides à son prochain démarrage. Pour récupérer leurs fichiers : systemctl stop sfha && sfhad hand-back
releasing-next = Le cluster continue ses tentatives. Pour connaître la cause, lancez sur ce nœud : sfha logs
plan-volume = { $name } peut continuer de tourner sur { $node } pendant la copie de ces dossiers dans un volume :
plan-volume-copies = Il occupe { $size } dans /var/lib/sfha-volumes sur { $nodes }.
    Sur chaque nœud, le contenu actuel de ces dossiers est conservé dans /var/lib/sfha-originals.
    Une panne fait perdre les dernières secondes d’écritures ; pendant un gros envoi, jusqu’à { $time }.
plan-folder-containers = D’autres conteneurs utilisent { $path } sur { $node } : { $names }. sfha les redémarre. Ils ne pourront utiliser ce dossier que si le service tourne sur { $node }.
plan-folder-programs = D’autres programmes utilisent { $path } sur { $node } : { $names }. Ils verront les anciens fichiers, en lecture seule, jusqu’à ce qu’ils redémarrent ou quittent le dossier.
ask-volume = Répliquer ces fichiers ?
plan-backups = Les dossiers deviennent des montages : une sauvegarde par tar --one-file-system ou rsync -x les ignore. Nommez-y chacun d’eux, ou utilisez : sfha volume run
plan-moments = Ces services partagent un réseau : { $names }. Après une panne, leurs volumes peuvent revenir à des instants différents, et l’un peut mentionner des fichiers absents de l’autre. Pour l’éviter, réunissez ces projets en un seul.
volume-editable = Les fichiers de { $name } sont modifiables sur { $node }.
volume-cd = Un shell ouvert dans l’un de ces dossiers voit encore l’ancien. Tapez-y : cd .
ask-volume-restore = Arrêter { $name } et ramener ses fichiers à { $snapshot } ? Les fichiers actuels seront conservés.
    Un projet Compose retrouve aussi les fichiers Compose avec lesquels il tournait.
ask-volume-forget = Supprimer définitivement { $snapshot } ? Certaines écritures n’existent peut-être que là.
done-volume-grown = Le volume de { $name } fait maintenant { $size }.
done-volume-restored = { $name } est revenu à { $snapshot }. Pour annuler, restaurez le dernier instantané kept- de : sfha volume list
done-volume-forgotten = { $snapshot } supprimé.
done-volume-released = Ses fichiers sont de nouveau des dossiers ordinaires ; le dernier primaire a les plus récents. Quand les instantanés ne serviront plus, supprimez /var/lib/sfha-volumes/{ $name }.img.sfha-old-* sur chaque nœud.
volume-resumed = { $name } a repris sur { $node } avec ses fichiers datés de { $time }. Les écritures suivantes, s’il y en a eu, sont restées sur l’ancien primaire.
snapshot-before-crash = { $snapshot } (le dernier avant une panne)
plan-volume-grows = Le volume s’agrandit de lui-même tant que tous ces nœuds ont de la place.
volume-wear = Chaque nœud écrit jusqu’à { $bytes } par jour sur son disque.{ $interval ->
        [no-value] {""}
       *[other] {" "}Pour ménager un SSD, réglez replicas.interval sur { $interval } dans config.yml ; une panne fera perdre autant.
    }
volume-outdated-layout = Sur { $nodes }, le volume a une ancienne disposition, qui écrit davantage et ralentit les bases de données.
conversion-next = { $role ->
        [primary] Pour le convertir, basculez d’abord le service, puis lancez :
       *[replica] Pour convertir une copie :
    } sfha service rebuild { $name } { $node }
conversion-has-kept = Une reconstruction ne convertit pas la copie de { $node } tant qu’elle a des instantanés conservés. Récupérez-y ce qu’il vous faut, puis lancez : sfha volume forget { $name } INSTANTANÉ
conversion-lacks-room = Une reconstruction ne convertit pas la copie de { $node }, faute de place pour une seconde image. Libérez d’abord jusqu’à { $size } de plus dans /var/lib/sfha-volumes sur ce nœud.
conversion-again = La copie de { $node } est à jour, mais garde l’ancienne disposition. Pour la convertir, relancez : sfha service rebuild { $name } { $node }
ask-conversion = La copie de { $node } a l’ancienne disposition : elle repart dans une nouvelle image, même si elle est à jour. { $node } ne pourra pas prendre le relais avant la fin de cette copie.
    Vous ne pourrez plus restaurer ses anciens instantanés. Ils restent dans /var/lib/sfha-volumes/{ $name }.img.sfha-old-DATE.
    Convertir cette copie ?
ask-verification = Sans conversion, la reconstruction se borne à comparer cette copie à celle du primaire, et la remplace si elle diffère. Continuer ?
done-conversion = La copie de { $node } a maintenant la nouvelle disposition. Quand ses anciens instantanés ne serviront plus, supprimez /var/lib/sfha-volumes/{ $name }.img.sfha-old-* sur ce nœud.
plan-volume-time = À { $rate }, comptez environ { $copy }. L’application redémarre ensuite, après une pause d’environ { $stop } ; de gros fichiers modifiés sans cesse l’allongent.
transfer = { $bytes } sur { $total }, { $rate }, encore { $time } environ.
volume-run-other = { $path } n’est pas dans cet instantané : ses fichiers peuvent être anciens ou en cours de modification. Pour le sauvegarder, indiquez le volume { $name }.
volume-run-stale = { $node } n’a pas de copie de { $name } reconnue à jour : le programme n’a pas été lancé.
volume-run-stale-next = Lancez-le sur un nœud à jour qui a le quorum : sfha volume list
volume-run-failed = Le programme n’a pas été lancé, faute d’instantané : { $problem }.
loss-of-volume = { $node } n’a aucune copie. Le service démarrera avec ce que ce nœud contient dans { $paths } : restaurez-y d’abord votre sauvegarde.
volume-from-backup = Aucun nœud n’a ses fichiers. Restaurez { $paths } depuis votre sauvegarde, puis lancez : sfha failover { $name } --to NŒUD --accept-loss
folder-goes-on = Le dossier est en cours de copie, application en marche. Aucun nœud ne peut prendre le relais avant de l’avoir reçu. Pour suivre la copie : sfha status
volume-snapshots = Instantanés sur { $node } (UTC) :
volume-kept-next = Récupérez-y ce qu’il vous faut, puis libérez la place : sfha volume forget { $name } INSTANTANÉ
no-volumes = Aucun volume. Pour en créer un : sfha service add NOM compose:DOSSIER --replicate
col-size = TAILLE
col-free = LIBRE
col-changed = MODIFIÉ
col-verified = VÉRIFIÉ

## Alertes

cmd-alert = Être prévenu du début et de la fin d’un incident
cmd-alert-add = Ajouter un destinataire des alertes de tout le cluster
cmd-alert-list = Lister les destinataires des alertes
cmd-alert-test = Faire envoyer un message de test par chaque nœud
cmd-alert-remove = Retirer un destinataire
arg-alert = Nom du destinataire
arg-alert-url = https://…, smtp://…, ou https://… précédé de ntfy+, slack+, telegram+ ou heartbeat+. Par défaut : lue sur l’entrée standard
ask-alert-url = URL (saisie masquée) :
done-alert-added = Le cluster prévient désormais { $name }. Pour essayer : sfha alert test { $name }
done-alert-removed = { $name } ne reçoit plus d’alertes.
no-alerts = Les alertes n’ont aucun destinataire. Pour en ajouter un : sfha alert add NOM
wizard-alert-add = Envoyer des alertes
wizard-alert-test = Tester les alertes
wizard-alert-remove = Retirer un destinataire des alertes
about-alert-add = Vous recevez un message au début d’un incident, et un autre à sa fin.
about-alert-test = Chaque nœud envoie un message de test.
about-alert-remove = Ce destinataire ne reçoit plus aucun message, pas même ceux en attente.
plan-alert-add = Le cluster préviendra { $name }, qui remplace tout destinataire du même nom. Chaque nœud lui envoie un message de test.
field-alert-kind = Envoyer par
alert-kind = { $kind ->
        [ntfy] ntfy
        [mail] e-mail
        [slack] Slack, Mattermost, Discord
        [telegram] Telegram
        [heartbeat] signal de vie
       *[webhook] webhook JSON
    }
hint-alert-url = { $kind ->
        [ntfy] https://ntfy.sh/SUJET
        [mail] smtp://UTILISATEUR:MOT_DE_PASSE@HÔTE?to=ADRESSE
        [slack] L’URL d’un webhook entrant. Pour Discord, ajoutez /slack.
        [telegram] https://api.telegram.org/botJETON/sendMessage?chat_id=ID
        [heartbeat] L’URL d’une supervision externe. Le cluster l’appelle chaque minute.
       *[webhook] L’URL qui reçoit chaque message par POST.
    }
alert-target = { $name } ({ $kind }), messages en attente : { $count }
alert-failing = Les alertes ne parviennent pas à { $name } : { $why }. Messages en attente : { $count }. Pour réessayer : sfha alert test { $name }
alert-smtp = { $code ->
        [smtp-unsupported] le serveur de courrier ne propose pas STARTTLS, ou pas de connexion par mot de passe
        [smtp-535] le serveur de courrier refuse l’utilisateur ou le mot de passe
        [smtp-530] le serveur de courrier exige TLS et une authentification
        [smtp-550] le serveur de courrier refuse l’expéditeur ou un destinataire
       *[other] le serveur de courrier répond { $number }
    }
alert-unknown-to-monitor = la supervision n’a aucun contrôle à cette URL
alert-chat-moved = Le groupe Telegram de { $name } a changé d’identifiant. Redonnez l’URL, avec chat_id={ $chat } : sfha alert add { $name }, puis sfha alert test { $name }
alert-sent = { $node } a envoyé un message à { $name }.
alert-not-sent = { $node } ne peut rien envoyer à { $name } : { $why }.
alert-untested = { $node } ne répond pas, et n’a pas testé { $name }.
alert-test-failed = Certains messages de test n’ont pas été envoyés.
alert-test-next = Si le destinataire a répondu par un code, vérifiez dans son URL le jeton, ainsi que le sujet, le canal ou la conversation. Sinon, vérifiez son port, s’il utilise TLS, ainsi que le DNS et le pare-feu de ces nœuds.
alert-name-missing = Le nom du destinataire se place avant son URL.
alert-name-missing-next = Par exemple : sfha alert add mobile
alert-test-title = Message de test de { $node }
alert-test-text = { $node } peut vous envoyer les alertes de ce cluster.
alert-begin-title = Incident : { $what }
alert-end-title = Résolu : { $what }
alert-trouble = { $kind ->
        [quorum] perte du quorum
        [node] perte de { $names }
        [resource] panne de { $names }
        [check] échec du contrôle de santé { $names }
        [drill] échec de l’exercice de bascule
        [disk] défaut de disque sur { $names }
        [space] manque de place pour { $names }
        [copy] copie de { $names } en retard ou défectueuse
        [unprotected] aucune reprise sûre pour { $names }
        [device] aucune voix du qdevice
       *[fencing] échec du test du fencing
    }
alert-down = Hors service en ce moment : { $names }.
alert-all-up = Toutes les ressources fonctionnent en ce moment.
alert-cut-off = { $node } n’a pas le quorum, et ne peut pas savoir ce qui fonctionne.
alert-do-kept = Pour voir quelles anciennes données sont conservées, et comment les lire : sfha service list
alert-began = Début de l’incident : { $time }.
alert-lasted = L’incident a duré { $lasted } (début : { $time }).
alert-moved = Le cluster a basculé { $names } de { $from } vers { $to }.{ $time ->
        [no-value] {""}
       *[other] {" "}Leur plus longue interruption a duré { $time }.
    }
alert-outage-title = Résolu : panne de tout le cluster
alert-outage = Tous les nœuds étaient arrêtés et ont redémarré. La panne a duré au plus { $lasted } (dernier signe de vie : { $time }).
alert-do-outage = Vérifiez l’alimentation électrique des nœuds.
alert-do-quorum = Vérifiez que les autres nœuds tournent, ainsi que le réseau qui les relie.
alert-do-node = Vérifiez l’alimentation et le réseau de { $node }, et que sfha y tourne. Il reviendra de lui-même dans le cluster.
alert-do-returned = { $node } est déjà revenu. Cherchez la cause dans son journal.
alert-do-service = Pour lire le journal : sfha service logs { $name }
alert-do-drill = Corrigez la cause, puis réessayez : sfha drill
alert-now = L’état sur { $node } commence maintenant par :
alert-now-well = { $node } indique maintenant que tout va bien.

## Exercices de bascule

cmd-drill = Vérifier par de vraies bascules que tout marche ailleurs
arg-drill-names = Seulement ces ressources, avec leurs groupes
wizard-drill = Lancer un exercice de bascule
about-drill = Chaque groupe passe sur chacun de ses autres nœuds puis revient, pour prouver qu’il y fonctionne.
drill-all = toutes les ressources
ask-drill = Commencer l’exercice ?
drill-plan = L’exercice essaie { $names } sur { $nodes }. Prévoyez { $count } interruptions{ $time ->
        [no-value] , chacune de la durée d’un redémarrage.
       *[other] . La dernière bascule a duré { $time }.
    }
drill-plan-failure = Un groupe qui échoue reste interrompu jusqu’à ce que sfha le constate. Il revient alors, et l’exercice s’arrête.
drill-worked = L’exercice a réussi.
drill-outcome = { $names } sur { $node } : { $outcome ->
        [worked] réussi
        [not-tried] non essayé
        [not-running] non essayé, car { $name } ne fonctionne pas actuellement
        [not-ready] non essayé, car ce nœud ne peut pas reprendre { $name }
        [refused] le cluster a refusé la bascule
        [failed] { $name } a échoué
        [check-failed] un contrôle de santé de { $name } a échoué
        [timed-out] { $name } n’a pas fonctionné à temps
        [interrupted] ce nœud a été perdu, ou le groupe a été déplacé
       *[other] { $outcome }
    }{ $why ->
        [no-value] .
       *[other] {" "}({ $why }).
    }{ $time ->
        [no-value] {""}
       *[other] {" "}Interruption totale : { $time }.
    }
drill-log = Pour lire le journal d’un service : sfha service logs { $name } --node { $node }
drill-unchecked = Aucun contrôle de santé de sfha n’a interrogé ces services : { $names }.
pair-drill = Exercice
proven = Éprouvé sur { $node } ({ $time }) : { $names }.
unproven = Pas encore éprouvé sur { $node } : { $names }. Pour essayer : sfha drill
